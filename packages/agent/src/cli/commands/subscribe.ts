import { Command, Option } from 'commander'
import type { OrderName, OverflowPolicy } from 'hearsay/unstable/admin'
import { escapeForTerminal } from 'hearsay-common'
import pc from 'picocolors'
import type { TopicLine } from '../../index.ts'
import { addClientOptions, type ClientOptions, createContext } from '../command-context.ts'
import { follow } from '../follow.ts'
import { examples } from '../help.ts'
import { countUpTo, durationHelp, timerSeconds } from '../numbers.ts'
import { timeOfDay } from '../output/describe.ts'
import { describeGap } from '../output/describe.ts'
import type { Output } from '../output/output.ts'
import { valueCell } from '../store/stored-cells.ts'

interface SubscribeOptions extends ClientOptions {
  readonly order: OrderName
  readonly overflow: OverflowPolicy
  readonly count?: number
  readonly timeout?: number
}

// Repeated here, because importing the library's lists would load the whole library.
const ORDERS: readonly OrderName[] = ['none', 'sender', 'causal']
const OVERFLOW_POLICIES: readonly OverflowPolicy[] = ['drop', 'block']

/** `hearsay subscribe`. */
export function subscribeCommand(): Command {
  const command = new Command('subscribe')
    .description('print the messages published to a topic from now on')
    .argument('<TOPIC>', 'topic name')
    .addOption(new Option('--order <ORDER>', 'delivery order').choices(ORDERS).default('sender'))
    .addOption(
      new Option('--overflow <POLICY>', 'when this subscriber falls behind: drop messages, or block the publishers')
        .choices(OVERFLOW_POLICIES)
        .default('drop'),
    )
    .option('--count <N>', 'exit after this many messages', countUpTo(Number.MAX_SAFE_INTEGER))
    .option('--timeout <DURATION>', durationHelp('exit after this time'), timerSeconds)
    .action(run)
  return examples(addClientOptions(command), [
    'hearsay subscribe orders',
    'hearsay subscribe orders --count 1 | cut -f 3',
    'hearsay subscribe orders --json | jq .message.text',
  ])
}

async function run(topic: string, { order, overflow, count, timeout, ...options }: SubscribeOptions): Promise<void> {
  const { client, output } = createContext(options)
  const messages = (limit?: AbortSignal): AsyncIterable<TopicLine> =>
    client.subscribe({ topic, order, overflow }, limit)
  await follow(client, messages, { count, timeout }, (line) => {
    print(output, line)
    return line.type === 'message'
  })
}

/** Prints messages to standard output, and gaps to standard error. */
function print(output: Output, line: TopicLine): void {
  if (output.mode === 'json') output.json(line)
  else if (line.type === 'gap') process.stderr.write(`${describeGap(line.gap)}\n`)
  else {
    const { id, from } = line.message
    const cells = [id, from, valueCell(line.message)].map(escapeForTerminal)
    output.line(output.mode === 'tsv' ? cells.join('\t') : `${pc.dim(timeOfDay(line.at))} ${cells[1]}: ${cells[2]}`)
  }
}
