import { Command, Option } from 'commander'
import pc from 'picocolors'
import type { TopicLine } from '../../index.ts'
import { visible } from '../../../../hearsay/src/base/visible-text.ts'
import { type OrderName, ORDERS, SLOW_POLICIES, type SlowPolicy } from '../../../../hearsay/src/node/topic-api.ts'
import { addClientOptions, type ClientOptions, contextOf } from '../command-context.ts'
import { follow } from '../follow.ts'
import { examples } from '../help.ts'
import { countUpTo, timerSeconds } from '../numbers.ts'
import { timeOfDay } from '../output/describe.ts'
import type { Output } from '../output/output.ts'

interface SubscribeOptions extends ClientOptions {
  readonly order: OrderName
  readonly slow: SlowPolicy
  readonly count?: number
  readonly seconds?: number
}

/** `hearsay subscribe`. */
export function subscribeCommand(): Command {
  const command = new Command('subscribe')
    .description('shows what is published on a topic, from now on')
    .argument('<TOPIC>', 'which topic')
    .addOption(new Option('--order <ORDER>', 'in which messages come').choices(ORDERS).default('sender'))
    .addOption(
      new Option('--slow <POLICY>', 'if you read too slowly: lose messages, or block who publishes them')
        .choices(SLOW_POLICIES)
        .default('lose'),
    )
    .option('--count <N>', 'end after so many messages', countUpTo(Number.MAX_SAFE_INTEGER))
    .option('--seconds <S>', 'end after so many seconds', timerSeconds)
    .action(run)
  return examples(addClientOptions(command), [
    'hearsay subscribe orders',
    'hearsay subscribe orders --count 1 | cut -f 3',
    'hearsay subscribe orders --json | jq .message.text',
  ])
}

async function run(topic: string, { order, slow, count, seconds, ...options }: SubscribeOptions): Promise<void> {
  const { client, output } = contextOf(options)
  const messages = (limit?: AbortSignal): AsyncIterable<TopicLine> => client.subscribe({ topic, order, slow }, limit)
  await follow(client, messages, { count, seconds }, (line) => {
    print(output, line)
    return line.type === 'message'
  })
}

/** Data is the messages alone; what is missing among them is said beside. */
function print(output: Output, line: TopicLine): void {
  if (output.mode === 'json') output.json(line)
  else if (line.type === 'gap') process.stderr.write(`${describeGap(line.gap)}\n`)
  else {
    const { id, from, text, payload } = line.message
    const cells = [id, from, text ?? `(${payload})`].map(visible)
    output.line(output.mode === 'tsv' ? cells.join('\t') : `${pc.dim(timeOfDay(line.at))} ${cells[1]}: ${cells[2]}`)
  }
}

function describeGap({ from, missed, reason }: Extract<TopicLine, { readonly type: 'gap' }>['gap']): string {
  const whose = from === null || from === '' ? '' : ` of ${visible(from)}`
  return `${missed} messages${whose} were missed: ${reason === 'slow' ? 'they came too fast' : 'nobody has them any more'}`
}
