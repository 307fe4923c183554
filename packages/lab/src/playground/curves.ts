import { spread as simulateSpread, type SpreadOptions } from '../population/index.ts'
import type { Curve } from './frame.ts'
import type { Arrival, Spread } from './spread.ts'

/** How much history a time series chart shows, in seconds. */
const WINDOW_SECONDS = 120
/** How many times the population model is run. The median of the runs is plotted as the theoretical curve. */
const MODEL_RUNS = 15
const MAX_ROUNDS = 60

/** Returns the integers from 0 to `last`. */
export function upTo(last: number): number[] {
  return Array.from({ length: last + 1 }, (_, i) => i)
}

/** Returns a chart without data. Its note tells the user how to get data. */
export function emptyCurve(id: Curve['id'], title: string, note: string): Curve {
  return { id, title, note, x: { label: 'Time', unit: 's', values: [] }, unit: 'nodes', series: [] }
}

/** Values that are recorded once per second, for a chart. */
export class TimeSeries {
  readonly #rows: (readonly number[])[] = []
  #seconds = 0

  add(...values: readonly number[]): void {
    this.#seconds++
    if (this.#rows.push(values) > WINDOW_SECONDS) this.#rows.shift()
  }

  /** @param labels - One label per series. The theoretical curves start at index `firstTheory`. */
  toCurve(chart: Omit<Curve, 'x' | 'series'>, labels: readonly string[], firstTheory: number): Curve {
    const rows = this.#rows
    if (rows.length === 0)
      return emptyCurve(chart.id, chart.title, 'Run the simulation for a second to see this chart.')
    return {
      ...chart,
      x: { label: 'Time', unit: 's', values: rows.map((_, i) => this.#seconds - rows.length + i + 1) },
      series: labels.map((label, i) => ({
        label,
        isTheory: i >= firstTheory,
        values: rows.map((row) => row[i] ?? null),
      })),
    }
  }
}

/** Returns the median number of informed nodes after each round of the population model. */
export function informedByRound(options: Omit<SpreadOptions, 'seed'>): number[] {
  if (options.nodes < 2 || options.loss === 1) return [1]
  const runs = upTo(MODEL_RUNS - 1).map(
    (seed) => simulateSpread({ ...options, seed, maxRounds: MAX_ROUNDS }).informedByRound,
  )
  const medians = upTo(MAX_ROUNDS).map(
    (round) => runs.map((run) => run[round] ?? run.at(-1) ?? 0).sort((a, b) => a - b)[MODEL_RUNS >> 1] ?? 0,
  )
  return medians.slice(0, medians.indexOf(medians.at(-1) ?? 0) + 1)
}

/** How to plot a spread. */
interface SpreadAxis {
  readonly label: string
  readonly unit: string
  readonly note: string
  /** The spacing between consecutive points on the x axis, in the axis's unit. Default: 1. */
  readonly step?: number
  /** The expected number of informed nodes at each position on the x axis. */
  readonly theory: readonly number[]
  /** The run's current position on the x axis. Later positions have no measurements yet. */
  readonly current: number
  positionOf(arrival: Arrival): number
}

/** Plots the number of nodes that a message has reached. */
export function spreadCurve(spread: Spread | undefined, noun: string, axisOf: (spread: Spread) => SpreadAxis): Curve {
  const title = `Spread of the latest ${noun}`
  if (spread === undefined) return emptyCurve('spread', title, `Send a ${noun} to see how it spreads.`)
  const axis = axisOf(spread)
  const { label, unit, note, theory, current, step = 1 } = axis
  const counts: number[] = []
  for (const arrival of spread.arrivals.values()) {
    const position = axis.positionOf(arrival)
    if (position >= 0) counts[position] = (counts[position] ?? 0) + 1
  }
  const values = upTo(Math.max(theory.length, counts.length))
  let reached = 0
  const series = [
    {
      label: 'Measured',
      isTheory: false,
      values: values.map((x) => (x > current ? null : (reached += counts[x] ?? 0))),
    },
    { label: 'Theory', isTheory: true, values: values.map((x) => theory[x] ?? theory.at(-1) ?? null) },
  ]
  return { id: 'spread', title, note, x: { label, unit, values: values.map((x) => x * step) }, unit: 'nodes', series }
}

/**
 * Plots how many nodes a message reached at each hop. The theoretical curve is a flood in which each node has `degree`
 * random links.
 */
export function hopCurve(spread: Spread | undefined, degree: number): Curve {
  return spreadCurve(spread, 'message', ({ audience, maxHop }) => ({
    label: 'Path length',
    unit: 'hops',
    note: `The theory is a flood over a random graph with ${degree} links per node. A tree that was formed by another sender has longer paths.`,
    theory: floodByHop(audience, degree),
    current: maxHop,
    positionOf: ({ hop }) => hop,
  }))
}

/**
 * Estimates how many nodes a flood has reached after each hop. It assumes that links are paired at random (the
 * configuration model of a random graph).
 */
function floodByHop(nodes: number, degree: number): number[] {
  const reached = [1]
  for (let left = nodes - 1, open = degree; left > 0.5 && open > 0.5 && reached.length < MAX_ROUNDS; ) {
    const hit = open / (open + left * degree)
    const fresh = reached.length === 1 ? Math.min(left, degree) : left * (1 - (1 - hit) ** degree)
    open = reached.length === 1 ? fresh * (degree - 1) : degree * (fresh - left * hit)
    left -= fresh
    reached.push(Math.round(nodes - left))
  }
  return reached
}
