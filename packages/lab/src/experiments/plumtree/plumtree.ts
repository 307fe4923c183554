import { deriveSeed } from 'hearsay-common'
import type { Experiment, Measurement, Measurements, RunContext } from '../experiment.ts'
import { yieldToEventLoop } from '../measure.ts'
import { FAILED_HEALING, FAILED_RIGHT_AFTER, plumtreeClaims } from './claims.ts'
import { cyclesToHeal, reliabilityAfterFailure, steadyFailures } from './failures.ts'
import { type SettledViews, settleOverlay } from './setup.ts'
import { measureFlood, measureStable, type StableRun } from './stable.ts'

const NODES = 10_000
const MIN_NODES = 200
const CYCLES = 100
const FAILURES_PER_CYCLE = 50
/** The thresholds for Plumtree's tree optimization, from section 4.2 of the paper. */
const ONE_SENDER = 3
const MANY_SENDERS = 7

/** Plumtree on HyParView: message cost, hop counts and behavior under failures. */
export const plumtree: Experiment = {
  id: 'plumtree',
  title: 'Plumtree: one payload per node, over a tree that repairs itself',
  source: 'Leitão, Pereira, Rodrigues, "Epidemic Broadcast Trees", SRDS 2007, section 4, table 1 and figures 2 to 6',
  seconds: 240,
  parameters: {
    nodes: NODES,
    overlay: 'HyParView, active view 5, 50 cycles of settling',
    thresholds: `${ONE_SENDER} for one sender, ${MANY_SENDERS} for many`,
    messages: '5 to build the tree, 10 to 30 counted',
    'steady failures': `${FAILURES_PER_CYCLE} per cycle for ${CYCLES} cycles`,
  },
  claims: plumtreeClaims,
  scalesNetwork: true,
  run: measure,
}

const STABLE: readonly StableRun[] = [
  { name: 's-s', senders: 'one', warmUp: 5, counted: 10 },
  { name: 'm-s', senders: 'many', warmUp: 5, counted: 20 },
  { name: 'optimized s-s', senders: 'one', plumtree: { optimizationThreshold: ONE_SENDER }, warmUp: 5, counted: 10 },
  { name: 'optimized m-s', senders: 'many', plumtree: { optimizationThreshold: MANY_SENDERS }, warmUp: 5, counted: 20 },
  {
    name: 'm-s, overlapping',
    senders: 'many',
    warmUp: 10,
    counted: 10,
    overlapping: { messages: 40, hopsApart: 3 },
  },
]

async function measure(context: RunContext): Promise<Measurements> {
  const { scale, progress } = context
  const views = await settleOverlay(Math.max(MIN_NODES, Math.round(NODES * scale)), context)
  progress(0.1)
  const measured: Record<string, Measurement> = await measureWithoutFailures(views, context)
  const { control } = expected(views)
  measured['control off n (d - 2) + 2'] = { value: 100 * ((measured['s-s: control']?.value ?? 0) / control - 1) }
  measured['payloads off n d - (n - 1)'] = {
    value: 100 * ((measured['eager: payloads']?.value ?? 0) / expected(views).eager - 1),
  }
  measured['optimized m-s: more control than m-s'] = extraControlPercent(measured, 'optimized m-s', 'm-s')
  measured['m-s: more control than s-s'] = extraControlPercent(measured, 'm-s', 's-s')
  await measureFailures(views, context, measured)
  const plan = {
    cycles: Math.max(5, Math.round(CYCLES * scale)),
    failuresPerCycle: Math.max(1, Math.round(views.length / 200)),
  }
  measured['minimum reliability, steady failures'] = await steadyFailures(views, plan, context, (done) =>
    progress(0.6 + 0.4 * done),
  )
  return measured
}

async function measureWithoutFailures(views: SettledViews, context: RunContext): Promise<Record<string, Measurement>> {
  const measured = measureFlood(views, 10, context.seed)
  for (const [i, plan] of STABLE.entries()) {
    Object.assign(measured, await measureStable(views, plan, { ...context, seed: deriveSeed(context.seed, 8, i) }))
    context.progress(0.1 + (0.3 * (i + 1)) / STABLE.length)
  }
  return measured
}

async function measureFailures(
  views: SettledViews,
  context: RunContext,
  measured: Record<string, Measurement>,
): Promise<void> {
  for (const failed of FAILED_RIGHT_AFTER) {
    const messages = failed < 50 ? 5 : 30
    Object.assign(
      measured,
      await reliabilityAfterFailure(views, failed, Math.max(3, Math.round(messages * context.scale)), context),
    )
  }
  context.progress(0.5)
  for (const failed of FAILED_HEALING) {
    await yieldToEventLoop(context.signal)
    measured[`cycles to heal, ${failed} % failed`] = { value: await cyclesToHeal(views, failed, context) }
  }
  context.progress(0.6)
}

/**
 * Returns the expected message counts per broadcast. Assumes that each node forwards to all neighbors except the
 * sender.
 */
function expected(views: SettledViews): { readonly eager: number; readonly control: number } {
  const ends = views.reduce((sum, { neighbors }) => sum + neighbors.length, 0)
  return { eager: ends - (views.length - 1), control: ends - 2 * views.length + 2 }
}

/**
 * Returns the extra control traffic of one variant (`name`), as a percentage of the baseline variant's control traffic.
 */
function extraControlPercent(measured: Measurements, name: string, baseline: string): Measurement {
  const plain = measured[`${baseline}: control`]?.value ?? Number.NaN
  const mean = measured[`${name}: control`]?.value ?? Number.NaN
  const high = measured[`${name}: control`]?.high
  const percent = (control: number): number => 100 * (control / plain - 1)
  return high === undefined
    ? { value: percent(mean) }
    : { value: percent(mean), low: percent(2 * mean - high), high: percent(high) }
}
