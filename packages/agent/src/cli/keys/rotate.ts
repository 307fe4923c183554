import { randomBytes } from 'node:crypto'
import { Command } from 'commander'
import { addClientOptions, createContext } from '../command-context.ts'
import { examples } from '../help.ts'
import { OPERATOR_KEY_OPTION, type OperatorOptions, signedChange, WAN_OPTION } from './operator-key.ts'

/** `hearsay keys rotate`. */
export function rotateCommand(): Command {
  const command = new Command('rotate')
    .description('switch the cluster to a new key, and remove the old one once all members have switched')
    .option(...OPERATOR_KEY_OPTION)
    .option(...WAN_OPTION)
    .action(run)
  return examples(addClientOptions(command), ['hearsay keys rotate'])
}

async function run(options: OperatorOptions): Promise<void> {
  const { client, output } = createContext(options)
  const { operatorKey } = options
  const body = operatorKey ? await signedChange(client, 'rotate', randomBytes(32).toString('base64'), operatorKey) : {}
  for await (const step of client.rotateKeys(body, options.wan)) {
    if (output.mode === 'json') output.json(step)
    else output.line([step.phase, step.key, step.members, step.awaited.join(' ')].join('\t').trimEnd())
    if (step.phase !== 'kept') continue
    process.stderr.write(
      `the agent will remove key ${step.key} later: "hearsay keys verify${options.wan ? ' --wan' : ''}" lists the members it is waiting for\n`,
    )
  }
}
