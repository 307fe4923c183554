import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { builtScript } from '../../support/project.ts'
import { runProgram } from '../../support/run-program.ts'
import type { Check } from '../../verify/check.ts'

const STARTS = { small: 2, full: 5 }

/**
 * Returns a check that starts these numbers of workers in turn. The races hide on a busy machine, so run it alone.
 * `HEARSAY_SEEDS` sets the number of starts of each size.
 */
export function startTogether(name: string, workers: readonly number[]): Check {
  return {
    name,
    title: `${workers.join(', then ')} workers that start at once on a used data directory all become ready, with all data and no warning`,
    async run(size, report, signal) {
      const starts = size === 'full' ? Number(process.env['HEARSAY_SEEDS'] ?? STARTS.full) : STARTS.small
      const dataDir = mkdtempSync(join(tmpdir(), 'hearsay-together-'))
      const durations = new Map(workers.map((count) => [count, [] as number[]]))
      let total = 0
      try {
        // The sizes alternate, so that each start finds copies that are empty, and copies that have no worker.
        for (let start = 1; start <= starts; start++) {
          report.progress(`start ${start} of ${starts}`)
          for (const [count, times] of durations) {
            const ending = start % 4 === 0 ? 'SIGTERM' : 'SIGKILL'
            const args = [builtScript('test/e2e/startup/workers-process.js'), dataDir, String(count), ending]
            const startedAt = performance.now()
            const { stdout, stderr } = await runProgram(process.execPath, args, { signal, timeoutMs: 120_000 })
            times.push(performance.now() - startedAt)
            const expected = Array.from({ length: count }, () => String(++total))
            const lines = stdout.trim().split('\n')
            const isReady = lines.length === count && expected.every((line) => lines.includes(line))
            report.expect(isReady && stderr === '', `start ${start} of ${count} workers: ${lines.join(' ')} ${stderr}`)
            if (!isReady) return
          }
        }
      } finally {
        rmSync(dataDir, { recursive: true })
      }
      for (const [count, times] of durations) {
        times.sort((a, b) => a - b)
        report.figure(`${count} workers: median start and stop`, (times[times.length >> 1] as number) / 1000, 's')
        report.figure(`${count} workers: slowest`, (times.at(-1) as number) / 1000, 's')
      }
    },
  }
}
