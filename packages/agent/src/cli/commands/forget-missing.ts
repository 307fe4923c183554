import { Command } from 'commander'
import { addClientOptions, type ClientOptions, createContext } from '../command-context.ts'
import { examples } from '../help.ts'

/** `hearsay forget-missing`. */
export function forgetMissingCommand(): Command {
  const command = new Command('forget-missing')
    .description('make the reachable members the only voters; use it only if the others have stopped for good')
    .action(run)
  return examples(addClientOptions(command), ['hearsay forget-missing'])
}

async function run(options: ClientOptions): Promise<void> {
  const { client, output } = createContext(options)
  const response = await client.forgetMissing()
  if (output.mode === 'json') output.json(response)
}
