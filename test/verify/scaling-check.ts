import { randomInt } from 'node:crypto'
import { Bench } from '../../bench/all/bench.ts'
import { PARTS } from '../../bench/all/parts.ts'
import { findPoorScaling, formatRow, formatTable } from '../../bench/all/table.ts'
import type { Check } from './check.ts'

/** Runs one part of `npm run bench -- all`, whose rounds throw if a result is wrong. The ratios are only reported. */
export function scalingCheck(name: string): Check {
  return {
    name: `scaling-${name}`,
    title: `the benchmark "${name}" gets right results, and no item costs twice as much at ten times the size`,
    async run(size, report) {
      const seed = randomInt(1e6)
      const bench = new Bench({ seed, isQuick: size === 'small', onRow: (row) => report.progress(formatRow(row)) })
      await (await PARTS[name]?.())?.part(bench)
      report.note(`--seed ${seed}\n${formatTable(bench.rows)}`)
      report.expect(bench.rows.length > 0, 'nothing was measured')
      for (const problem of findPoorScaling(bench.rows)) report.expect(false, problem)
    },
  }
}
