import { Argument, Command } from 'commander'
import { LOG_LEVELS, type LogLevel } from '../../log/log-level.ts'
import { addClientOptions, type ClientOptions, createContext } from '../command-context.ts'
import { examples } from '../help.ts'

/** `hearsay log-level`. */
export function logLevelCommand(): Command {
  const command = new Command('log-level')
    .description('show the agent’s log level, or change it until the agent restarts')
    .addArgument(new Argument('[LEVEL]', 'the lowest level to log').choices(LOG_LEVELS))
    .action(run)
  return examples(addClientOptions(command), ['hearsay log-level', 'hearsay log-level debug'])
}

async function run(level: LogLevel | undefined, options: ClientOptions): Promise<void> {
  const { client, output } = createContext(options)
  const response = await client.logLevel(level)
  if (output.mode === 'json') output.json(response)
  else output.line(response.level)
}
