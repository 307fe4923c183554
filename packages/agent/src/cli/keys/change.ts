import { Command } from 'commander'
import { addClientOptions, type ClientOptions, contextOf } from '../command-context.ts'
import { examples } from '../help.ts'
import { readPayload } from '../read-payload.ts'
import { assertAll } from './show-report.ts'

/** `hearsay keys add`. */
export function addCommand(): Command {
  const command = changeCommand('add', 'install', 'lets all members read what a key seals; nobody uses it yet')
  return examples(command, ['hearsay keys add - < new-key'])
}

/** `hearsay keys use`. */
export function useCommand(): Command {
  const command = changeCommand('use', 'use', 'makes all members seal with a key that they have')
  return examples(command, ['hearsay keys use 3fa9c1d2'])
}

/** `hearsay keys remove`. */
export function removeCommand(): Command {
  const command = changeCommand('remove', 'remove', 'takes a key that nobody seals with from all members')
  return examples(command, ['hearsay keys remove 3fa9c1d2'])
}

function changeCommand(name: string, deed: 'install' | 'use' | 'remove', description: string): Command {
  const what = deed === 'install' ? 'base64' : 'its fingerprint, or base64'
  const command = new Command(name)
    .description(description)
    .argument('<KEY>', `${what}; "-" reads standard input, which others cannot see in the process list`)
    .action(async (key: string, options: ClientOptions) => {
      const { client, output } = contextOf(options)
      const answer = await client.changeKeys(deed, (await readPayload(key)).toString().trim())
      if (output.mode === 'json') output.json(answer)
      else output.rows(['ANSWERED', 'OF'], [[String(answer.answered), String(answer.expected)]])
      assertAll(answer)
    })
  return addClientOptions(command)
}
