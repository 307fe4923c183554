import { type DifferenceStats, measureReconcile, type MaintenanceStats } from './measure-reconcile.ts'

/**
 * `npm run bench -- reconcile [--json]`: reconciles two sets of 10^6 32-byte keys that differ in 1 to 10^5 keys.
 * Reports bytes, round trips and the CPU time of both sides for each method.
 */
const figures = measureReconcile({ keys: 1_000_000, differences: [1, 10, 100, 1000, 10_000, 100_000] }, (text) =>
  process.stderr.write(`  … ${text}\n`),
)
if (process.argv.includes('--json')) process.stdout.write(`${JSON.stringify(figures)}\n`)
else {
  const maintenance = [maintenanceLine('tree', figures.tree), maintenanceLine('coded symbols', figures.codedSymbols)]
  process.stdout.write(`${[...figures.cases.flatMap(caseLines), ...maintenance].join('\n')}\n`)
}

function caseLines({ difference, methods, choice, symbolOverhead, wholeLeaves }: DifferenceStats): string[] {
  const { treeBytes, streamedBytes } = wholeLeaves
  return [
    `difference of ${difference}`,
    ...Object.entries(methods).map(
      ([name, { bytes, roundTrips, cpuMs }]) =>
        `  ${name.padEnd(9)} ${String(bytes).padStart(10)} bytes  ${String(roundTrips).padStart(3)} round trips  ${cpuMs.toFixed(1).padStart(8)} ms CPU`,
    ),
    `  whole-leaf repair ${treeBytes} + ${streamedBytes} bytes; ${symbolOverhead.toFixed(3)} coded symbols per difference`,
    `  auto chose ${choice.method}: ${choice.reason}`,
  ]
}

function maintenanceLine(label: string, { updateNs, rebuildMs }: MaintenanceStats): string {
  return `${label}: write ${(updateNs / 1000).toFixed(1)} µs, full rebuild ${rebuildMs.toFixed(0)} ms`
}
