import { Command } from 'commander'
import type { PhiCurve } from 'hearsay/unstable/admin'
import type { Opinion, WhyResponse } from '../../index.ts'
import { addClientOptions, type ClientOptions, createContext } from '../command-context.ts'
import { examples } from '../help.ts'
import { timeOfDay } from '../output/describe.ts'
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

function toRows({ conclusion, isGuess, advice, timeline, phi, opinions }: WhyResponse): string[][] {
  return [
    ['why', conclusion],
    ['advice', advice],
    ...(isGuess
      ? [['note', 'The cause is a guess, based on the observations below and on what other members report.']]
      : []),
    ...timeline.map(({ at, text }) => [timeOfDay(at), text]),
    ...(phi === null ? [] : [['phi', describePhi(phi)]]),
    ...(opinions ?? []).map((opinion) => [`view of ${opinion.from}`, describeOpinion(opinion)]),
  ]
}

/** Shows the phi (suspicion level) at each recent probe. */
function describePhi({ values }: PhiCurve): string {
  return `${sparkline(values)} now ${(values.at(-1) ?? 0).toFixed(1)}, max ${Math.max(...values).toFixed(1)}`
}

function describeOpinion({ status, timeline }: Opinion): string {
  const last = timeline.at(-1)
  const since = last === undefined ? '' : `; ${timeOfDay(last.at)} ${last.text}`
  return `${status ?? 'unknown'}${since}`
}
