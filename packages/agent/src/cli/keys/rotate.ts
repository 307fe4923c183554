import { Command } from 'commander'
import { addClientOptions, type ClientOptions, contextOf } from '../command-context.ts'
import { examples } from '../help.ts'

/** `hearsay keys rotate`. */
export function rotateCommand(): Command {
  const command = new Command('rotate')
    .description('gives the cluster a new key; the old one goes when all members have the new one')
    .action(run)
  return examples(addClientOptions(command), ['hearsay keys rotate'])
}

async function run(options: ClientOptions): Promise<void> {
  const { client, output } = contextOf(options)
  for await (const step of client.rotateKeys()) {
    if (output.mode === 'json') output.json(step)
    else output.line([step.phase, step.key, step.members, step.awaited.join(' ')].join('\t').trimEnd())
    if (step.phase !== 'kept') continue
    process.stderr.write(`the agent removes key ${step.key} later: "hearsay status" shows for whom it waits\n`)
  }
}
