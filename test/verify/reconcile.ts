import { type DifferenceFigures, measureReconcile } from '../../bench/measure-reconcile.ts'
import type { Check, Report } from './check.ts'

const PLANS = {
  small: { keys: 30_000, differences: [1, 10, 100, 1000] },
  full: { keys: 1_000_000, differences: [1, 10, 100, 1000, 10_000, 100_000] },
}
/** Bytes of `auto` in those of the best. */
const AUTO_LIMIT = 1.15
/** Coded symbols for each that differs, by difference. One run scatters: by a tenth at 100, by 0.002 at 10^5. */
const OVERHEAD_LIMITS: Readonly<Record<number, number>> = { 100: 1.8, 100_000: 1.4 }
/** How many times the bytes a repair by whole leaves needs at a difference of 100. */
const MIN_SAVING = 20
/** How many writes a rebuild of the tree costs at least. */
const MIN_UPDATES_PER_REBUILD = 20

/** The benchmark `reconcile` with its limits. */
export const reconcileCheck: Check = {
  name: 'reconcile',
  title: 'replicas find what differs in few bytes: auto is within 15 % of the best, and 20 times below whole leaves',
  run(size, report) {
    const { cases, tree, codedSymbols } = measureReconcile(PLANS[size], (text) => report.progress(text))
    for (const figures of cases) checkDifference(figures, report)
    report.figure('a write to the tree', tree.updateNs / 1000, 'µs')
    report.figure('… to coded symbols besides', codedSymbols.updateNs / 1000, 'µs')
    report.figure('a rebuild of the tree', tree.rebuildMs, 'ms')
    const updates = (tree.rebuildMs * 1e6) / tree.updateNs
    report.expect(updates >= MIN_UPDATES_PER_REBUILD, `a rebuild costs only ${updates.toFixed(1)} writes`)
    return Promise.resolve()
  },
}

function checkDifference(
  { difference, methods, symbolOverhead, wholeLeaves }: DifferenceFigures,
  report: Report,
): void {
  for (const [name, { bytes, roundTrips }] of Object.entries(methods))
    report.figure(`${difference} differ, ${name}`, bytes, `bytes in ${roundTrips} round trips`)
  const best = Math.min(...Object.values(methods).map(({ bytes }) => bytes))
  const ratio = methods.auto.bytes / best
  report.expect(ratio <= AUTO_LIMIT, `${difference} differ: auto takes ${ratio.toFixed(2)} times the bytes of the best`)
  const limit = OVERHEAD_LIMITS[difference]
  if (limit !== undefined) {
    report.figure(`${difference} differ, coded symbols for each`, symbolOverhead, `(at most ${limit})`)
    report.expect(symbolOverhead <= limit, `${difference} differ: ${symbolOverhead.toFixed(2)} coded symbols for each`)
  }
  if (difference !== 100) return
  const saving = wholeLeaves.streamedBytes / methods.auto.bytes
  report.figure('a repair by whole leaves, streamed alone', saving, `times the bytes (at least ${MIN_SAVING})`)
  report.expect(saving >= MIN_SAVING, `a repair by whole leaves streams only ${saving.toFixed(1)} times the bytes`)
}
