import { Command } from 'commander'
import { addClientOptions, type ClientOptions, createContext } from '../command-context.ts'
import { EXIT } from '../exit-codes.ts'
import { examples } from '../help.ts'

interface JoinCommandOptions extends ClientOptions {
  readonly replay?: boolean
}

/** `hearsay join`. */
export function joinCommand(): Command {
  const command = new Command('join')
    .description('join a cluster through one or more of its members')
    .argument('<HOST:PORT...>', 'addresses of existing members')
    .option('--replay', 'also deliver user events that were sent before the join')
    .action(run)
  return examples(addClientOptions(command), ['hearsay join 10.0.0.1:7946', 'hearsay join seed-1 seed-2 --json'])
}

async function run(addresses: readonly string[], options: JoinCommandOptions): Promise<void> {
  const { client, output } = createContext(options)
  const response = await client.join(addresses, options.replay ?? false)
  if (output.mode === 'json') output.json(response)
  else {
    const joined = response.joined.map((address) => [address, 'joined'])
    const failed = response.failed.map(({ address, reason }) => [address, reason])
    output.rows(['ADDRESS', 'OUTCOME'], [...joined, ...failed])
  }
  if (response.failed.length > 0) process.exitCode = response.joined.length > 0 ? EXIT.partial : EXIT.failed
}
