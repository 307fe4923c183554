import { Command } from 'commander'
import type { Opinion, WhyAnswer } from '../../index.ts'
import type { PhiCurve } from '../../../../hearsay/src/node/diagnosis/chronicle-api.ts'
import { addClientOptions, type ClientOptions, contextOf } from '../command-context.ts'
import { examples } from '../help.ts'
import { timeOfDay } from '../output/describe.ts'
import { describeFact } from '../output/describe-fact.ts'
import { sparkline } from '../output/sparkline.ts'

interface WhyOptions extends ClientOptions {
  readonly allViews?: boolean
}

/** `hearsay why`. */
export function whyCommand(): Command {
  const command = new Command('why')
    .description('explains why a member stands as it does: who suspected it, which probes failed, what to do')
    .argument('<NODE>', 'the member')
    .option('--all-views', 'ask every member what it knows of this one')
    .action(run)
  return examples(addClientOptions(command), ['hearsay why web-3', 'hearsay why web-3 --all-views'])
}

async function run(node: string, { allViews = false, ...options }: WhyOptions): Promise<void> {
  const { client, output } = contextOf(options)
  const answer = await client.why(node, allViews)
  if (output.mode === 'json') output.json(answer)
  else output.rows([], rowsOf(answer))
}

function rowsOf({ conclusion, advice, facts, answered, phi, opinions }: WhyAnswer): string[][] {
  return [
    ['why', conclusion],
    ['do', advice],
    ...timeline(facts, answered),
    ...(phi === null ? [] : [['phi', describePhi(phi)]]),
    ...(opinions ?? []).map((opinion) => [`view of ${opinion.from}`, describeOpinion(opinion)]),
  ]
}

function timeline(facts: WhyAnswer['facts'], answered: WhyAnswer['answered']): string[][] {
  const told = facts.map((fact) => ({ at: fact.at, text: describeFact(fact) }))
  const answer = answered && {
    at: answered.at,
    text: `answered a probe of this node after ${answered.rttMs.toFixed(1)} ms, the last time so far`,
  }
  return [...told, ...(answer === null ? [] : [answer])]
    .toSorted((a, b) => a.at - b.at)
    .map(({ at, text }) => [timeOfDay(at), text])
}

/** How suspicious its silence was, probe by probe. */
function describePhi({ values }: PhiCurve): string {
  return `${sparkline(values)} now ${(values.at(-1) ?? 0).toFixed(1)}, at most ${Math.max(...values).toFixed(1)}`
}

function describeOpinion({ status, facts }: Opinion): string {
  const last = facts.at(-1)
  const since = last === undefined ? '' : `; ${timeOfDay(last.at)} ${describeFact(last)}`
  return `${status ?? 'unknown'}${since}`
}
