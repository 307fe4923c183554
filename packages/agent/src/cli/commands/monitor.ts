import { Command } from 'commander'
import pc from 'picocolors'
import type { EventLine } from '../../index.ts'
import { addClientOptions, type ClientOptions, createContext } from '../command-context.ts'
import { follow } from '../follow.ts'
import { examples } from '../help.ts'
import { describeEvent, timeOfDay } from '../output/describe.ts'
import { durationHelp, timerSeconds } from '../numbers.ts'

interface MonitorOptions extends ClientOptions {
  readonly type: readonly string[]
  readonly timeout?: number
}

/** `hearsay monitor`. */
export function monitorCommand(): Command {
  const command = new Command('monitor')
    .description('stream the agent’s cluster events')
    .option(
      '--type <TYPE...>',
      'show only these event types: join, leave, fail, update, suspect, refute, reap, event…',
      [],
    )
    .option('--timeout <DURATION>', durationHelp('exit after this time'), timerSeconds)
    .action(run)
  return examples(addClientOptions(command), [
    'hearsay monitor',
    'hearsay monitor --type fail join',
    'hearsay monitor --json | jq .member.name',
  ])
}

async function run(options: MonitorOptions): Promise<void> {
  const { client, output } = createContext(options)
  const events = (limit?: AbortSignal): AsyncIterable<EventLine> => client.events(options.type, limit)
  await follow(client, events, options, (event) => {
    if (output.mode === 'json') output.json(event)
    else output.line(`${pc.dim(timeOfDay(event.at))} ${describeEvent(event)}`)
    return true
  })
}
