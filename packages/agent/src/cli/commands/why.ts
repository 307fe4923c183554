import { Command } from 'commander'
import type { PhiCurve } from 'hearsay'
import type { Opinion, WhyResponse } from '../../index.ts'
import { addClientOptions, type ClientOptions, createContext } from '../command-context.ts'
import { examples } from '../help.ts'
import { timeOfDay } from '../output/describe.ts'
import { describeHistoryEntry } from '../output/describe-history.ts'
import { sparkline } from '../output/sparkline.ts'

interface WhyOptions extends ClientOptions {
  readonly allViews?: boolean
}

/** `hearsay why`. */
export function whyCommand(): Command {
  const command = new Command('why')
    .description('explain a member’s status: which probes failed, who suspected it, and what to do')
    .argument('<NODE>', 'member name')
    .option('--all-views', 'also ask every member for its view of this member')
    .action(run)
  return examples(addClientOptions(command), ['hearsay why web-3', 'hearsay why web-3 --all-views'])
}

async function run(node: string, { allViews = false, ...options }: WhyOptions): Promise<void> {
  const { client, output } = createContext(options)
  const response = await client.why(node, allViews)
  if (output.mode === 'json') output.json(response)
  else output.rows([], toRows(response))
}

function toRows({ conclusion, isGuess, advice, entries, lastAck, phi, opinions }: WhyResponse): string[][] {
  return [
    ['why', conclusion],
    ['advice', advice],
    ...(isGuess
      ? [['note', 'The cause is a guess, based on the observations below and on what other members report.']]
      : []),
    ...timeline(entries, lastAck),
    ...(phi === null ? [] : [['phi', describePhi(phi)]]),
    ...(opinions ?? []).map((opinion) => [`view of ${opinion.from}`, describeOpinion(opinion)]),
  ]
}

function timeline(entries: WhyResponse['entries'], lastAck: WhyResponse['lastAck']): string[][] {
  const lines = entries.map((entry) => ({ at: entry.at, text: describeHistoryEntry(entry) }))
  const ack = lastAck && {
    at: lastAck.at,
    text: `last acknowledged a probe from this node, in ${lastAck.rttMs.toFixed(1)} ms`,
  }
  return [...lines, ...(ack === null ? [] : [ack])]
    .toSorted((a, b) => a.at - b.at)
    .map(({ at, text }) => [timeOfDay(at), text])
}

/** Shows the phi (suspicion level) at each recent probe. */
function describePhi({ values }: PhiCurve): string {
  return `${sparkline(values)} now ${(values.at(-1) ?? 0).toFixed(1)}, max ${Math.max(...values).toFixed(1)}`
}

function describeOpinion({ status, entries }: Opinion): string {
  const last = entries.at(-1)
  const since = last === undefined ? '' : `; ${timeOfDay(last.at)} ${describeHistoryEntry(last)}`
  return `${status ?? 'unknown'}${since}`
}
