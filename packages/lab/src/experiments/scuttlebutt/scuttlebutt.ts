import { deriveSeed } from 'hearsay-common'
import type { Experiment, Measurement, Measurements, RunContext } from '../experiment.ts'
import { yieldToEventLoop, minOf } from '../measure.ts'
import { scuttlebuttClaims } from './claims.ts'
import {
  INITIAL_RATES,
  KEYS,
  MTU_BYTES,
  MTU_UPDATES,
  OFFERED,
  overload,
  type OverloadRun,
  type Sample,
  slopeOf,
  sum,
  TIMES,
  VALUE_BYTES,
} from './overload.ts'
import { runSchedule } from './schedule.ts'

const PARTICIPANTS = 128
const SCHEDULES = 10_000
/** Flow control gets this many seconds to equalize the rates. */
const EQUAL_AFTER = 20
/** How many seconds of overload it takes to build a measurable backlog. */
const GROWS_AFTER = 10

/**
 * Checks Scuttlebutt's invariants, and measures its behavior under overload, with and without flow control. Also
 * compares the two orderings in which Scuttlebutt can send updates.
 */
export const scuttlebutt: Experiment = {
  id: 'scuttlebutt',
  title: 'Scuttlebutt: no gaps, staleness under overload, flow control, depth and breadth',
  source:
    'van Renesse, Dumitriu, Gough, Thomas, "Efficient Reconciliation and Flow Control for Anti-Entropy Protocols", LADIS 2008, sections 3 and 4',
  seconds: 60,
  parameters: {
    participants: PARTICIPANTS,
    keys: KEYS,
    value: `${VALUE_BYTES} bytes`,
    exchanges: 'each node starts one per second with a random peer',
    MTU: `${MTU_BYTES} bytes, or ${MTU_UPDATES} updates when counting updates`,
    offered: `${OFFERED.before} × what the MTU admits; from ${TIMES.begin} to ${TIMES.end} s ${OFFERED.during} ×`,
    'initial rates': `${INITIAL_RATES.min} to ${INITIAL_RATES.max} updates per second`,
    schedules: SCHEDULES,
  },
  claims: scuttlebuttClaims,
  run: measure,
}

async function measure(context: RunContext): Promise<Measurements> {
  const { seed, scale, signal } = context
  const violations = await countViolations(seed, Math.ceil(SCHEDULES * scale), signal)
  context.progress(0.2)
  const participants = Math.max(24, Math.round(PARTICIPANTS * Math.min(1, 2 * scale)))
  const run = (options: Pick<OverloadRun, 'ordering' | 'flowControl' | 'countsUpdates'>): Promise<Sample[]> =>
    overload({ seed: deriveSeed(seed, 1), participants, signal, ...options })
  const controlled = await run({ ordering: 'depth', flowControl: true })
  context.progress(0.4)
  const depth = await run({ ordering: 'depth', flowControl: false })
  const breadth = await run({ ordering: 'breadth', flowControl: false })
  context.progress(0.7)
  const depthByCount = await run({ ordering: 'depth', flowControl: false, countsUpdates: true })
  const breadthByCount = await run({ ordering: 'breadth', flowControl: false, countsUpdates: true })
  context.progress(1)
  return {
    'schedules with a violation': violations,
    ...measureGrowth(depth),
    ...measureControl(controlled),
    ...compare(depth, breadth, ''),
    ...compare(depthByCount, breadthByCount, ', by count'),
  }
}

async function countViolations(seed: number, schedules: number, signal: AbortSignal): Promise<Measurement> {
  let violations = 0
  for (let i = 0; i < schedules; i++) {
    if (i % 500 === 0) await yieldToEventLoop(signal)
    if (runSchedule(deriveSeed(seed, 2, i)) !== undefined) violations++
  }
  return { value: violations, n: schedules, extreme: 'max' }
}

function measureGrowth(samples: readonly Sample[]): Measurements {
  const during = between(samples, TIMES.begin + GROWS_AFTER, TIMES.end)
  const growth = slopeOf(during.map(({ at, maxMs }) => [at, maxMs / 1000]))
  return {
    'growth of the maximum staleness, no flow control': { value: growth, n: during.length },
    'maximum staleness, no flow control': { value: maxStaleness(during) / 1000 },
  }
}

function measureControl(samples: readonly Sample[]): Measurements {
  const before = between(samples, 0, TIMES.begin)
  const during = between(samples, TIMES.begin, TIMES.end)
  const baseline = mean(before.map(({ maxMs }) => maxMs))
  const equal = between(samples, TIMES.begin + EQUAL_AFTER, TIMES.end)
  const updates = (equal.at(-1)?.updates ?? 0) - (equal[0]?.updates ?? 0)
  return {
    'maximum staleness before, flow control': { value: baseline / 1000 },
    'maximum staleness, flow control': { value: maxStaleness(during) / 1000 },
    'maximum staleness relative to before, flow control': { value: maxStaleness(during) / baseline },
    'initial fairness': { value: samples[0]?.fairness ?? Number.NaN },
    'minimum fairness': minOf(equal.map(({ fairness }) => fairness)),
    'updates applied, share of capacity': { value: updates / (equal.length - 1) / (2 * MTU_UPDATES) },
  }
}

/** Compares the scuttle-depth and scuttle-breadth orderings, from the start of the overload to the end of the run. */
function compare(depth: readonly Sample[], breadth: readonly Sample[], suffix: string): Measurements {
  const ratio = (of: (sample: Sample) => number): Measurement => {
    const [ours, theirs] = [depth, breadth].map((samples) => mean(between(samples, TIMES.begin, TIMES.over).map(of)))
    return { value: (ours as number) / (theirs as number) }
  }
  return {
    [`stale participants, depth to breadth${suffix}`]: ratio(({ participants }) => participants),
    [`stale mappings, depth to breadth${suffix}`]: ratio(({ mappings }) => mappings),
  }
}

/** Returns the samples in the interval (from, to]. */
function between(samples: readonly Sample[], from: number, to: number): Sample[] {
  return samples.filter(({ at }) => at > from && at <= to)
}

function maxStaleness(samples: readonly Sample[]): number {
  return Math.max(...samples.map(({ maxMs }) => maxMs))
}

function mean(values: readonly number[]): number {
  return sum(values) / values.length
}
