import { measured } from '../measured.ts'
import { type Figure, proportionOf, quantile, type Study, type StudyClaim } from '../study.ts'
import { answer } from './answer.ts'
import { createWorkload, type Parameter, runSale, runSketch, type Sale } from './scenario.ts'

const TOLERANCE_MS = 100

const claims: readonly StudyClaim[] = [
  {
    id: 'never-oversold',
    text: 'No unit is sold twice, with or without failures.',
    measure: 'oversold-units',
    provenance: 'guarantee',
    band: { max: 0 },
  },
  {
    id: 'sells',
    text: 'Both sales sell units.',
    measure: 'sold-min-units',
    provenance: 'guarantee',
    band: { min: 1 },
  },
  {
    id: 'start-within-bound',
    text: 'Cluster time comes with an estimate of its own error. Without failures, no shop misses the opening by more than that estimate allows.',
    measure: 'outside-bound-nodes',
    provenance: 'guarantee',
    band: { max: 0 },
    needs: 'simulation',
  },
  {
    id: 'start-together',
    text: 'With cluster time, all shops open within 100 ms of the announced moment, although their clocks are skewed.',
    measure: 'on-time-share',
    provenance: 'pilot',
    band: { min: 1 },
  },
  {
    id: 'sketch-starts-on-time',
    text: 'An unsourced report claims that 99.7% of the shops open within 100 ms. We test that figure on the baseline’s countdown.',
    measure: 'sketch-on-time-share',
    published: 0.997,
    provenance: 'unsourced',
    band: { min: 0.997 },
  },
  {
    id: 'sells-out',
    text: 'Without failures, stock follows demand, and at most 2% stays unsold despite a wrong forecast.',
    measure: 'unsold-share',
    provenance: 'pilot',
    band: { max: 0.02 },
  },
  {
    id: 'unsold-after-failures',
    text: 'With 15% of the shops failed, at most 10% stays unsold.',
    measure: 'failures-unsold-share',
    provenance: 'pilot',
    band: { max: 0.1 },
  },
]

/**
 * A study of a flash sale. It compares two designs: escrowed stock with a common start time, and fixed quotas with a
 * countdown.
 */
export const study: Study<Parameter> = {
  name: 'flash-sale',
  aliases: ['flipkart'],
  title: 'A flash sale with escrowed stock and a common start',
  question:
    'Do shops whose clocks disagree open together, and how much stock is oversold or unsold when 15% of them fail?',
  seconds: 10,
  parameters: {
    nodes: { default: 13, min: 3, max: 2000, integer: true, description: 'Shops' },
    units: { default: 400, min: 10, max: 1_000_000, integer: true, description: 'Units in stock' },
    demand: { default: 1.5, min: 0.5, max: 10, description: 'Customers per unit' },
    saleS: { default: 25, min: 1, max: 3600, description: 'Seconds during which customers arrive' },
    countdownS: { default: 10, min: 1, max: 3600, description: 'Seconds from the announcement to the start' },
    forecastError: { default: 0.6, min: 0, max: 3, description: 'Standard deviation of ln(demand / forecast)' },
    forecastSum: { default: 1, min: 0.5, max: 2, description: 'Sum of the forecast ratios, which should be 1' },
    failed: { default: 0.15, min: 0, max: 0.45, description: 'Share of shops that lose power in the second sale' },
    failAtS: { default: 1, min: -3600, max: 3600, description: 'Seconds from the start to the failures' },
    skewMs: { default: 250, min: 0, max: 10_000, description: 'Standard deviation of the wall clocks, in ms' },
    wrongClocks: { default: 0.1, min: 0, max: 0.45, description: 'Share of clocks that are an hour ahead' },
    latencyMs: { default: 20, min: 0.1, max: 100, description: 'One-way latency in ms, plus up to half as jitter' },
    asymmetry: { default: 0.3, min: 0, max: 0.9, description: 'Share of the latency moved to the other direction' },
  },
  sizes: {
    small: { nodes: 5, units: 60, saleS: 3, countdownS: 1 },
    real: { nodes: 7, units: 100, saleS: 3, countdownS: 1 },
    full: { nodes: 40, units: 5000, saleS: 60, countdownS: 60 },
  },
  claims,
  memoryBytes: ({ nodes, units, demand }) => 100e6 + nodes * 4e6 + nodes * nodes * 50e3 + units * demand * 2000,

  async run(context) {
    const { units } = context.parameters
    const workload = createWorkload(context)
    const withoutFailures = { ...workload, failing: [] }
    context.progress(0, 'a sale without failures')
    const healthy = await runSale(context, withoutFailures)
    context.progress(0.5, 'a sale with failures')
    const damaged = await runSale(context, workload)
    const sketch = runSketch(context, withoutFailures)
    const damagedSketch = runSketch(context, workload)

    const sales = ({ purchases }: Sale) => purchases.filter(({ result }) => result === 'sold')
    const sold = sales(healthy).length
    const damagedSold = sales(damaged).length
    const oversold = (...counts: number[]): number => Math.max(units, ...counts) - units
    const unsold = (count: number): number => Math.max(0, units - count) / units
    const starts = [...healthy.startsMs, ...damaged.startsMs]
    const sketchStarts = [...healthy.sketchStartsMs, ...damaged.sketchStartsMs]
    const wallStarts = workload.skewsMs.map((skewMs) => (context.isReal ? 0 : (workload.skewsMs[0] as number) - skewMs))
    const onTime = (errors: number[]) => proportionOf(countWithin(errors, TOLERANCE_MS), errors.length)
    const waits = sales(healthy).map(({ waitMs }) => waitMs)
    const m = {
      'oversold-units': oversold(sold, damagedSold),
      'sold-min-units': Math.min(sold, damagedSold),
      'unsold-share': unsold(sold),
      'failures-unsold-share': unsold(damagedSold),
      'failures-busy-customers': damaged.purchases.filter(({ result }) => result === 'busy').length,
      'purchase-p99-ms': quantile(waits.length > 0 ? waits : [0], 0.99),
      'on-time-share': onTime(starts),
      'start-error-max-ms': Math.max(...starts.map(Math.abs)),
      ...(!context.isReal && { 'outside-bound-nodes': healthy.outsideBound }),
      'wall-clock-on-time-share': onTime(wallStarts),
      'sketch-on-time-share': onTime(sketchStarts),
      'sketch-oversold-units': oversold(sketch.sold, damagedSketch.sold),
      'sketch-unsold-share': unsold(sketch.sold),
      'sketch-failures-unsold-share': unsold(damagedSketch.sold),
      'sketch-lost-share': damagedSketch.lost / units,
    }
    return {
      summary: answer(measured(m), context, workload.failing.length),
      measurements: m,
      figures: [
        startFigure({ 'cluster time': starts, "the baseline's countdown": sketchStarts, 'wall clocks': wallStarts }),
      ],
    }
  },
}

function countWithin(errorsMs: readonly number[], limitMs: number): number {
  return errorsMs.filter((errorMs) => Math.abs(errorMs) <= limitMs).length
}

function startFigure(errorsMs: Readonly<Record<string, readonly number[]>>): Figure {
  const limits = Array.from({ length: 21 }, (_, i) => 10 * i)
  return {
    title: 'Shops that open within a given time of the announced moment',
    xLabel: 'tolerance (ms)',
    yLabel: 'shops (%)',
    series: Object.entries(errorsMs).map(([label, errors]) => ({
      label,
      points: limits.map((x) => ({ x, value: (100 * countWithin(errors, x)) / errors.length })),
    })),
  }
}
