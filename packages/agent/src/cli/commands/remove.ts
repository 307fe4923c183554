import { Command } from 'commander'
import { addClientOptions, type ClientOptions, contextOf } from '../command-context.ts'
import { examples } from '../help.ts'

interface RemoveCommandOptions extends ClientOptions {
  readonly prune?: boolean
  readonly force?: boolean
}

/** `hearsay remove`. */
export function removeCommand(): Command {
  const command = new Command('remove')
    .description('tells the cluster that a failed member will not come back; ends when that is told')
    .argument('<NODE>', 'its name')
    .option('--prune', 'every member forgets it at once')
    .option('--force', 'even if it seems to be alive; if it is, it stays')
    .action(run)
  return examples(addClientOptions(command), ['hearsay remove web-3', 'hearsay remove web-3 --prune'])
}

async function run(name: string, { prune = false, force = false, ...options }: RemoveCommandOptions): Promise<void> {
  const { client, output } = contextOf(options)
  const answer = await client.remove(name, { prune, force })
  if (output.mode === 'json') output.json(answer)
}
