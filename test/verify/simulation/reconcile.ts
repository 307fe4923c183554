import { type DifferenceStats, measureReconcile } from '../../../bench/reconcile/measure-reconcile.ts'
import type { Check, Report } from '../check.ts'

const PLANS = {
  small: { keys: 30_000, differences: [1, 10, 100, 1000] },
  full: { keys: 1_000_000, differences: [1, 10, 100, 1000, 10_000, 100_000] },
}
/** The maximum ratio of the bytes that `auto` sends to those of the best method. */
const AUTO_LIMIT = 1.15
/** The maximum coded symbols per differing item, by difference size. Runs vary by 0.1 at 100 and by 0.002 at 10^5. */
const OVERHEAD_LIMITS: Readonly<Record<number, number>> = { 100: 1.8, 100_000: 1.4 }
/** The minimum saving over streaming whole Merkle leaves, at a difference of 100. */
const MIN_SAVING = 20
/** Rebuilding the tree must cost at least as much as this many incremental updates. */
const MIN_UPDATES_PER_REBUILD = 20

/** Runs the `reconcile` benchmark against its limits. */
export const check: Check = {
  name: 'reconcile',
  title:
    'set reconciliation is cheap: auto is within 15 % of the best method, and sends 20 times less than streaming whole leaves',
  run(size, report) {
    const { cases, tree, codedSymbols } = measureReconcile(PLANS[size], (text) => report.progress(text))
    for (const figures of cases) checkDifference(figures, report)
    report.figure('a write to the tree', tree.updateNs / 1000, 'µs')
    report.figure('… with coded symbols too', codedSymbols.updateNs / 1000, 'µs')
    report.figure('a rebuild of the tree', tree.rebuildMs, 'ms')
    const updates = (tree.rebuildMs * 1e6) / tree.updateNs
    report.expect(updates >= MIN_UPDATES_PER_REBUILD, `a rebuild costs only ${updates.toFixed(1)} writes`)
    return Promise.resolve()
  },
}

function checkDifference({ difference, methods, symbolOverhead, wholeLeaves }: DifferenceStats, report: Report): void {
  for (const [name, { bytes, roundTrips }] of Object.entries(methods))
    report.figure(`${difference} differ, ${name}`, bytes, `bytes in ${roundTrips} round trips`)
  const best = Math.min(...Object.values(methods).map(({ bytes }) => bytes))
  const ratio = methods.auto.bytes / best
  report.expect(ratio <= AUTO_LIMIT, `${difference} differ: auto takes ${ratio.toFixed(2)} times the bytes of the best`)
  const limit = OVERHEAD_LIMITS[difference]
  if (limit !== undefined) {
    report.figure(`${difference} differ, coded symbols per item`, symbolOverhead, `(at most ${limit})`)
    report.expect(symbolOverhead <= limit, `${difference} differ: ${symbolOverhead.toFixed(2)} coded symbols per item`)
  }
  if (difference !== 100) return
  const saving = wholeLeaves.streamedBytes / methods.auto.bytes
  report.figure('streaming whole leaves', saving, `times the bytes (at least ${MIN_SAVING})`)
  report.expect(saving >= MIN_SAVING, `streaming whole leaves needs only ${saving.toFixed(1)} times the bytes`)
}
