import { Command } from 'commander'
import { addClientOptions, type ClientOptions, createContext } from '../command-context.ts'
import { examples } from '../help.ts'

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
}
