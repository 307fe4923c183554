import { Command } from 'commander'
import { addClientOptions, type ClientOptions, createContext } from '../command-context.ts'
import { examples } from '../help.ts'

/** `hearsay keys rotate`. */
export function rotateCommand(): Command {
  const command = new Command('rotate')
    .description('switch the cluster to a new key, and remove the old one once all members have switched')
    .action(run)
  return examples(addClientOptions(command), ['hearsay keys rotate'])
}

async function run(options: ClientOptions): Promise<void> {
  const { client, output } = createContext(options)
  for await (const step of client.rotateKeys()) {
    if (output.mode === 'json') output.json(step)
    else output.line([step.phase, step.key, step.members, step.awaited.join(' ')].join('\t').trimEnd())
    if (step.phase !== 'kept') continue
    process.stderr.write(
      `the agent will remove key ${step.key} later: "hearsay status" lists the members it is waiting for\n`,
    )
  }
}
