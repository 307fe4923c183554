// A vitest setup file. It turns the check file that vitest is about to run into a test of the check's small size.
import fc from 'fast-check'
import { expect, it } from 'vitest'
import { replayedSeed } from '../support/seed.ts'
import { CollectingReport } from './report.ts'
import { listChecks, loadCheck } from './suites.ts'

const DEFAULT_TIMEOUT_MS = 240_000

// Property tests are repeatable. Set HEARSAY_SEED to try other inputs.
fc.configureGlobal({ seed: replayedSeed() ?? 1 })

const path = expect.getState().testPath?.replaceAll('\\', '/')
const file = listChecks().find(({ suite, name }) => path?.endsWith(`/test/verify/${suite}/${name}.ts`))

if (file !== undefined) {
  const check = await loadCheck(file)
  const timeoutMs = check.smallTimeoutMs ?? DEFAULT_TIMEOUT_MS
  it(check.title, { timeout: timeoutMs + 5000 }, async (context) => {
    const report = new CollectingReport()
    await check.run('small', report, AbortSignal.any([context.signal, AbortSignal.timeout(timeoutMs)]))
    expect(report.failures, report.failures[0]?.slice(0, 300)).toEqual([])
    if (report.skipped !== undefined) context.skip(report.skipped)
  })
}
