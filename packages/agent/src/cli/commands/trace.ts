import { Command } from 'commander'
import { escapeForTerminal } from 'hearsay-common'
import type { ArrivalLine, TraceResponse } from '../../index.ts'
import { addClientOptions, type ClientOptions, createContext } from '../command-context.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import { examples } from '../help.ts'
import { durationHelp, timerMs, timerSeconds } from '../numbers.ts'
import { arrivalTree } from '../output/arrival-tree.ts'
import { timeOfDay } from '../output/describe.ts'
import type { Output } from '../output/output.ts'

interface TraceCommandOptions extends ClientOptions {
  readonly timeout: number
}

/** `hearsay trace`. */
export function traceCommand(): Command {
  const command = new Command('trace')
    .description('show how a topic message spread: when each member received it, and from which peer')
    .argument('<ID>', 'message id, as printed by "hearsay publish" or "hearsay subscribe"')
    .option('--timeout <DURATION>', durationHelp('response timeout'), timerSeconds, 3)
    .action(run)
  return examples(addClientOptions(command), ['hearsay trace 0123456789ab-7', 'hearsay trace 0123456789ab-7 --json'])
}

async function run(id: string, { timeout: seconds, ...options }: TraceCommandOptions): Promise<void> {
  const { client, output } = createContext(options)
  const trace = await client.trace(id, timerMs(seconds))
  if (output.mode === 'json') output.json(trace)
  else if (output.mode === 'tsv') output.rows([], toRows(trace))
  else if (trace.arrivals.length > 0) draw(output, trace)
  if (trace.arrivals.length === 0)
    throw new CliError(EXIT.notFound, `no responding member has a record of message ${id}`)
  if (trace.silent.length > 0) process.exitCode = EXIT.partial
}

function toRows({ arrivals, noRecord, silent }: TraceResponse): string[][] {
  const arrived = arrivals.map(({ member, afterMs, errorMs, hops, via, duplicates }) => {
    const times = [afterMs, errorMs].map((ms) => ms.toFixed(3))
    return [member, 'arrived', ...times, String(hops ?? ''), via ?? '', String(duplicates)]
  })
  const others = (members: readonly string[], outcome: string): string[][] =>
    members.map((member) => [member, outcome, '', '', '', '', ''])
  return [...arrived, ...others(noRecord, 'no-record'), ...others(silent, 'silent')]
}

function draw(output: Output, trace: TraceResponse): void {
  output.line(summarize(trace))
  output.line('')
  const tree = arrivalTree(trace.arrivals).map(({ label, arrival }) => [label, ...toCells(arrival)])
  const noRecord = trace.noRecord.map((member) => [member, 'no record', '', ''])
  const silent = trace.silent.map((member) => [member, 'no response', '', ''])
  output.rows(['MEMBER', 'AFTER', 'HOPS', 'DUPLICATES'], [...tree, ...noRecord, ...silent])
}

function toCells({ afterMs, errorMs, hops, duplicates }: ArrivalLine): string[] {
  const error = errorMs === 0 ? '' : ` ± ${errorMs.toFixed(1)}`
  return [`${afterMs.toFixed(1)}${error} ms`, String(hops ?? 'repaired'), String(duplicates)]
}

function summarize({ id, publisher, publishedAt, arrivals, noRecord, silent }: TraceResponse): string {
  const all = arrivals.length + noRecord.length + silent.length
  const origin = publisher === null ? '' : ` from ${escapeForTerminal(publisher)}`
  const times = arrivals.slice(1).map(({ afterMs }) => afterMs.toFixed(1))
  const half = times.length === 0 ? '' : `, half of the others within ${times[(times.length - 1) >> 1]} ms`
  const last = times.length === 0 ? '' : `, the last after ${times.at(-1)} ms`
  return `${id}${origin}, ${timeOfDay(publishedAt ?? 0)}: reached ${arrivals.length} of ${all}${half}${last}`
}
