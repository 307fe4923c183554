import { Command } from 'commander'
import { escapeForTerminal } from 'hearsay-common'
import { addClientOptions, type ClientOptions, createContext } from '../command-context.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import { examples } from '../help.ts'
import { hasLostData } from '../leave-outcome.ts'

/** `hearsay leave`. */
export function leaveCommand(): Command {
  const command = new Command('leave').description('leave the cluster gracefully and stop the agent').action(run)
  return examples(addClientOptions(command), ['hearsay leave'])
}

async function run(options: ClientOptions): Promise<void> {
  const { client, output } = createContext(options)
  const response = await client.leave()
  if (output.mode === 'json') output.json(response)
  else process.stderr.write('the agent has left the cluster and is stopping\n')
  for (const { message } of response.unconfirmed) process.stderr.write(`unconfirmed: ${escapeForTerminal(message)}\n`)
  if (hasLostData(response)) throw new CliError(EXIT.partial, 'the agent left with data that no peer confirmed')
}
