import { Command } from 'commander'
import { addClientOptions, createContext } from '../command-context.ts'
import { examples } from '../help.ts'
import { readPayload } from '../read-payload.ts'
import { OPERATOR_KEY_OPTION, type OperatorOptions, signedChange, WAN_OPTION } from './operator-key.ts'
import { assertAllSucceeded } from './print-report.ts'

/** `hearsay keys add`. */
export function addCommand(): Command {
  const command = changeCommand('add', 'install', 'install a key on all members, for decryption only')
  return examples(command, ['hearsay keys add - < new-key'])
}

/** `hearsay keys use`. */
export function useCommand(): Command {
  const command = changeCommand('use', 'use', 'make all members encrypt with an installed key')
  return examples(command, ['hearsay keys use 3fa9c1d2'])
}

/** `hearsay keys remove`. */
export function removeCommand(): Command {
  const command = changeCommand(
    'remove',
    'remove',
    'remove a key that is no longer used for encryption from all members',
  )
  return examples(command, ['hearsay keys remove 3fa9c1d2'])
}

function changeCommand(name: string, action: 'install' | 'use' | 'remove', description: string): Command {
  const format = action === 'install' ? 'the key in base64' : 'the key’s fingerprint, or the key in base64'
  const command = new Command(name)
    .description(description)
    .argument('<KEY>', `${format}; "-" reads standard input, which keeps the key out of the process list`)
    .option(...OPERATOR_KEY_OPTION)
    .option(...WAN_OPTION)
    .action(async (key: string, options: OperatorOptions) => {
      const { client, output } = createContext(options)
      const text = (await readPayload(key)).toString().trim()
      const body = await signedChange(client, action, text, options.operatorKey)
      const response = await client.changeKeys(action, body, options.wan)
      if (output.mode === 'json') output.json(response)
      else output.rows(['RESPONDED', 'OF'], [[String(response.answered), String(response.expected)]])
      assertAllSucceeded(response)
    })
  return addClientOptions(command)
}
