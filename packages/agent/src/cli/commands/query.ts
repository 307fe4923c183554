import { Command } from 'commander'
import pc from 'picocolors'
import type { QueryAnswerLine } from '../../index.ts'
import { visible } from '../../../../hearsay/src/base/visible-text.ts'
import type { QuerySummary } from '../../../../hearsay/src/node/queries/query-api.ts'
import { addClientOptions, type ClientOptions, contextOf } from '../command-context.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import { examples } from '../help.ts'
import { countUpTo, timerMs, timerSeconds } from '../numbers.ts'
import type { Output } from '../output/output.ts'
import { readPayload } from '../read-payload.ts'
import { collect, tagPairs } from '../repeated.ts'

interface QueryCommandOptions extends ClientOptions {
  readonly node: readonly string[]
  readonly tag: readonly string[]
  readonly ack: boolean
  readonly relay?: number
  readonly timeout?: number
  readonly min?: number
}

/** `hearsay query`. */
export function queryCommand(): Command {
  const command = new Command('query')
    .description('asks every member, or some, and shows their answers as they come')
    .argument('<NAME>', 'what is asked')
    .argument('[PAYLOAD]', 'what the question carries; "-" reads standard input')
    .option('--node <NAME>', 'only this member; may be repeated', collect, [])
    .option('--tag <KEY=EXPR>', 'only members in whose tag the expression matches; may be repeated', collect, [])
    .option('--no-ack', 'members that do not answer need not say that they have the question')
    .option('--relay <N>', 'each answer comes through so many other members as well', countUpTo(255))
    .option('--timeout <S>', 'how long members may take to answer; default 3.2 up to nine members', timerSeconds)
    .option('--min <N>', 'how many answers are a success', countUpTo(Number.MAX_SAFE_INTEGER))
    .action(run)
  return examples(addClientOptions(command), [
    'hearsay query uptime',
    "hearsay query version --tag 'role=^web' --min 3",
  ])
}

async function run(
  name: string,
  payload: string | undefined,
  { node, tag, ack, relay, timeout, min = 0, ...options }: QueryCommandOptions,
): Promise<void> {
  const { client, output } = contextOf(options)
  const whom = { ...(node.length === 0 ? {} : { nodes: node }), tags: Object.fromEntries(tagPairs(tag)) }
  const how = {
    ack,
    ...(relay === undefined ? {} : { relay }),
    ...(timeout === undefined ? {} : { timeoutMs: timerMs(timeout) }),
  }
  for await (const line of client.query(name, await readPayload(payload), { ...whom, ...how })) {
    print(output, line)
    if (line.type !== 'summary') continue
    if (line.responded.length >= min) return
    throw new CliError(EXIT.partial, `${line.responded.length} members answered, not ${min}`)
  }
  throw new CliError(EXIT.unreachable, `the agent on ${client.address} has ended`)
}

/** Data is the answers alone; who has not answered is said beside. */
function print(output: Output, line: QueryAnswerLine): void {
  if (output.mode === 'json') output.json(line)
  else if (line.type === 'summary') process.stderr.write(`${describeSummary(line)}\n`)
  else if (line.type === 'response') {
    const [from = '', text = ''] = [line.from, line.text ?? `(${line.payload})`].map(visible)
    output.line(
      output.mode === 'tsv' ? `${from}\t${text}` : `${pc.dim(`${line.afterMs.toFixed(1)} ms`)} ${from}: ${text}`,
    )
  }
}

function describeSummary({ asked, responded, acked, silent }: QuerySummary): string {
  const others = [
    ['have it and said nothing', acked],
    ['did not answer', silent],
  ] as const
  const rest = others
    .filter(([, names]) => names.length > 0)
    .map(([what, names]) => `; ${names.length} ${what}: ${names.map(visible).join(', ')}`)
  return `${responded.length} of ${asked.length} answered${rest.join('')}`
}
