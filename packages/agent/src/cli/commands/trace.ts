import { Command } from 'commander'
import type { ArrivalLine, TraceAnswer } from '../../index.ts'
import { visible } from '../../../../hearsay/src/base/visible-text.ts'
import { addClientOptions, type ClientOptions, contextOf } from '../command-context.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import { examples } from '../help.ts'
import { timerMs, timerSeconds } from '../numbers.ts'
import { arrivalTree } from '../output/arrival-tree.ts'
import { timeOfDay } from '../output/describe.ts'
import type { Output } from '../output/output.ts'

interface TraceCommandOptions extends ClientOptions {
  readonly seconds: number
}

/** `hearsay trace`. */
export function traceCommand(): Command {
  const command = new Command('trace')
    .description('shows how a message of a topic has spread: when it came to each member, and from whom')
    .argument('<ID>', 'as "hearsay publish" or "hearsay subscribe" print it')
    .option('--seconds <S>', 'how long members may take to answer', timerSeconds, 3)
    .action(run)
  return examples(addClientOptions(command), ['hearsay trace 0123456789ab-7', 'hearsay trace 0123456789ab-7 --json'])
}

async function run(id: string, { seconds, ...options }: TraceCommandOptions): Promise<void> {
  const { client, output } = contextOf(options)
  const trace = await client.trace(id, timerMs(seconds))
  if (output.mode === 'json') output.json(trace)
  else if (output.mode === 'tsv') output.rows([], rowsOf(trace))
  else if (trace.arrivals.length > 0) draw(output, trace)
  if (trace.arrivals.length === 0) throw new CliError(EXIT.notFound, `no member that answers knows message ${id}`)
  if (trace.silent.length > 0) process.exitCode = EXIT.partial
}

function rowsOf({ arrivals, unaware, silent }: TraceAnswer): string[][] {
  const came = arrivals.map(({ member, afterMs, errorMs, hops, via, duplicates }) => {
    const times = [afterMs, errorMs].map((ms) => ms.toFixed(3))
    return [member, 'arrived', ...times, String(hops ?? ''), via ?? '', String(duplicates)]
  })
  const others = (members: readonly string[], what: string): string[][] =>
    members.map((member) => [member, what, '', '', '', '', ''])
  return [...came, ...others(unaware, 'unaware'), ...others(silent, 'silent')]
}

function draw(output: Output, trace: TraceAnswer): void {
  output.line(summaryOf(trace))
  output.line('')
  const tree = arrivalTree(trace.arrivals).map(({ label, arrival }) => [label, ...cellsOf(arrival)])
  const unaware = trace.unaware.map((member) => [member, 'not known there', '', ''])
  const silent = trace.silent.map((member) => [member, 'no answer', '', ''])
  output.rows(['MEMBER', 'AFTER', 'HOPS', 'DUPLICATES'], [...tree, ...unaware, ...silent])
}

function cellsOf({ afterMs, errorMs, hops, duplicates }: ArrivalLine): string[] {
  const error = errorMs === 0 ? '' : ` ± ${errorMs.toFixed(1)}`
  return [`${afterMs.toFixed(1)}${error} ms`, String(hops ?? 'repaired'), String(duplicates)]
}

function summaryOf({ id, author, publishedAt, arrivals, unaware, silent }: TraceAnswer): string {
  const all = arrivals.length + unaware.length + silent.length
  const whose = author === null ? '' : ` of ${visible(author)}`
  const times = arrivals.slice(1).map(({ afterMs }) => afterMs.toFixed(1))
  const half = times.length === 0 ? '' : `, half of the others within ${times[(times.length - 1) >> 1]} ms`
  const last = times.length === 0 ? '' : `, the last after ${times.at(-1)} ms`
  return `${id}${whose}, ${timeOfDay(publishedAt ?? 0)}: reached ${arrivals.length} of ${all}${half}${last}`
}
