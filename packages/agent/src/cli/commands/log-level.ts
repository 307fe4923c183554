import { Argument, Command } from 'commander'
import { LOG_LEVELS, type LogLevel } from '../../log/log-level.ts'
import { addClientOptions, type ClientOptions, contextOf } from '../command-context.ts'
import { examples } from '../help.ts'

/** `hearsay log-level`. */
export function logLevelCommand(): Command {
  const command = new Command('log-level')
    .description('shows how much the agent logs, or changes it until it ends')
    .addArgument(new Argument('[LEVEL]', 'the least important that is logged').choices(LOG_LEVELS))
    .action(run)
  return examples(addClientOptions(command), ['hearsay log-level', 'hearsay log-level debug'])
}

async function run(level: LogLevel | undefined, options: ClientOptions): Promise<void> {
  const { client, output } = contextOf(options)
  const answer = await client.logLevel(level)
  if (output.mode === 'json') output.json(answer)
  else output.line(answer.level)
}
