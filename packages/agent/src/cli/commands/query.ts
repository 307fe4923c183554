import { Command } from 'commander'
import type { QuerySummary } from 'hearsay'
import { escapeForTerminal } from 'hearsay-common'
import pc from 'picocolors'
import type { QueryResponseLine } from '../../index.ts'
import { addClientOptions, type ClientOptions, createContext } from '../command-context.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import { examples } from '../help.ts'
import { countUpTo, durationHelp, timerMs, timerSeconds } from '../numbers.ts'
import type { Output } from '../output/output.ts'
import { readPayload } from '../read-payload.ts'
import { collect, tagPairs } from '../repeatable-options.ts'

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
    .description('send a query to the members and print their responses')
    .argument('<NAME>', 'query name')
    .argument('[PAYLOAD]', 'query payload; "-" reads standard input')
    .option('--node <NAME>', 'query only this member; repeatable', collect, [])
    .option('--tag <KEY=EXPR>', 'query only members whose tag matches this regular expression; repeatable', collect, [])
    .option('--no-ack', 'do not request acknowledgments')
    .option('--relay <N>', 'also relay each response through this many other members', countUpTo(255))
    .option('--timeout <DURATION>', durationHelp('response timeout, by default 3.2s for up to 9 members'), timerSeconds)
    .option('--min <N>', 'fail unless at least this many members respond', countUpTo(Number.MAX_SAFE_INTEGER))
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
  const { client, output } = createContext(options)
  const filter = { ...(node.length === 0 ? {} : { nodes: node }), tags: Object.fromEntries(tagPairs(tag)) }
  const queryOptions = {
    ack,
    ...(relay === undefined ? {} : { relay }),
    ...(timeout === undefined ? {} : { timeoutMs: timerMs(timeout) }),
  }
  for await (const line of client.query(name, await readPayload(payload), { ...filter, ...queryOptions })) {
    print(output, line)
    if (line.type !== 'summary') continue
    if (line.responded.length >= min) return
    throw new CliError(EXIT.partial, `${line.responded.length} members responded, expected at least ${min}`)
  }
  throw new CliError(EXIT.unreachable, `the agent on ${client.address} has stopped`)
}

/** Prints responses to standard output, and the summary to standard error. */
function print(output: Output, line: QueryResponseLine): void {
  if (output.mode === 'json') output.json(line)
  else if (line.type === 'summary') process.stderr.write(`${describeSummary(line)}\n`)
  else if (line.type === 'response') {
    const [from = '', text = ''] = [line.from, line.text ?? `(${line.payload})`].map(escapeForTerminal)
    output.line(
      output.mode === 'tsv' ? `${from}\t${text}` : `${pc.dim(`${line.afterMs.toFixed(1)} ms`)} ${from}: ${text}`,
    )
  }
}

function describeSummary({ asked, responded, acked, silent }: QuerySummary): string {
  const others = [
    ['only acknowledged', acked],
    ['did not respond', silent],
  ] as const
  const rest = others
    .filter(([, names]) => names.length > 0)
    .map(([outcome, names]) => `; ${names.length} ${outcome}: ${names.map(escapeForTerminal).join(', ')}`)
  return `${responded.length} of ${asked.length} responded${rest.join('')}`
}
