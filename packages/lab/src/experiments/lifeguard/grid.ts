import { deriveSeed } from 'hearsay-common'
import type { NetworkOptions } from 'hearsay/unstable'
import { yieldToEventLoop } from '../measure.ts'
import { type Anomaly, type AnomalyOutcome, type Blocking, runAnomaly } from './anomaly-run.ts'
import { type VariantName, VARIANTS } from './variants.ts'

/** The outcome counters of one protocol variant, summed over all parameter combinations. */
export type Totals = Record<keyof AnomalyOutcome, number>

/** Returns every combination of the parameters. `concurrent` varies fastest and `intervalsMs` slowest. */
export function allCells(
  concurrent: readonly number[],
  durationsMs: readonly number[],
  intervalsMs: readonly number[],
): Anomaly[] {
  return intervalsMs.flatMap((intervalMs) =>
    durationsMs.flatMap((durationMs) => concurrent.map((count) => ({ concurrent: count, durationMs, intervalMs }))),
  )
}

/**
 * Returns half of the parameter combinations. They form a checkerboard pattern, so each parameter value still appears.
 */
export function checkerboardCells(
  concurrent: readonly number[],
  durationsMs: readonly number[],
  intervalsMs: readonly number[],
): Anomaly[] {
  const position = ({ concurrent: c, durationMs: d, intervalMs: i }: Anomaly): number =>
    concurrent.indexOf(c) + durationsMs.indexOf(d) + intervalsMs.indexOf(i)
  return allCells(concurrent, durationsMs, intervalsMs).filter((cell) => position(cell) % 2 === 0)
}

/** Options for {@link runGrid}. */
export interface GridRun {
  readonly seed: number
  readonly members: number
  readonly runMs: number
  readonly blocking: Blocking
  readonly network?: NetworkOptions
  readonly signal: AbortSignal
  readonly onCell?: (share: number) => void
}

/**
 * Runs every protocol variant with every parameter combination. For a given combination, all variants use the same
 * random seed, so that they block the same members.
 */
export async function runGrid<V extends VariantName>(
  variants: readonly V[],
  cells: readonly Anomaly[],
  grid: GridRun,
): Promise<Record<V, Totals>> {
  const totals = Object.fromEntries(variants.map((name) => [name, emptyTotals()])) as Record<V, Totals>
  for (const [i, cell] of cells.entries()) {
    for (const name of variants) {
      await yieldToEventLoop(grid.signal)
      const seed = deriveSeed(grid.seed, i)
      addTo(totals[name], runAnomaly({ ...grid, ...cell, seed, swim: VARIANTS[name] }))
    }
    grid.onCell?.((i + 1) / cells.length)
  }
  return totals
}

function emptyTotals(): Totals {
  return { falsePositives: 0, atHealthy: 0, messages: 0, bytes: 0 }
}

function addTo(totals: Totals, outcome: AnomalyOutcome): void {
  totals.falsePositives += outcome.falsePositives
  totals.atHealthy += outcome.atHealthy
  totals.messages += outcome.messages
  totals.bytes += outcome.bytes
}
