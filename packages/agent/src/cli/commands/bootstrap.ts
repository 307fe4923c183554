import { Command } from 'commander'
import { addClientOptions, type ClientOptions, createContext } from '../command-context.ts'
import { examples } from '../help.ts'

/** `hearsay bootstrap`. */
export function bootstrapCommand(): Command {
  const command = new Command('bootstrap')
    .description('start a cluster without waiting for the seeds; use it only if no cluster is running')
    .action(run)
  return examples(addClientOptions(command), ['hearsay bootstrap'])
}

async function run(options: ClientOptions): Promise<void> {
  const { client, output } = createContext(options)
  const response = await client.bootstrap()
  if (output.mode === 'json') output.json(response)
  else if (response.started) output.line('started a cluster')
  else output.line('this node is already in a cluster; if that has no quorum, see "hearsay take-over"')
}
