import { describe, expect, it } from 'vitest'
import type { RunOutcome } from '../support/seed.ts'
import { CollectingReport } from './report.ts'
import { seedCheck, reportTotals } from './seed-check.ts'

type Run = (seed: number) => Partial<RunOutcome>

/** Runs a three-seed check and returns its report. */
async function runCheck(run: Run): Promise<CollectingReport> {
  const report = new CollectingReport()
  const check = seedCheck({
    name: 'some',
    title: '',
    seeds: { small: 3, full: 9 },
    runSeed: (seed) => ({ nodes: seed, faults: 1, traceHash: `${seed}`, failure: undefined, ...run(seed) }),
    summarize: (own, outcomes) => reportTotals(own, outcomes, { nodes: 'nodes' }),
  })
  await check.run('small', report, new AbortController().signal)
  return report
}

describe('a check over seeds', () => {
  it('summarizes the runs', async () => {
    const { figures, failures } = await runCheck(() => ({}))
    expect(failures).toEqual([])
    expect(figures.map(({ name, value }) => `${name}: ${value}`)).toEqual([
      'seeds: 3',
      'nodes: 1 to 3',
      'faults: 3',
      'nodes: 6',
      'failed seeds: 0',
    ])
  })

  it('names a failing seed and the command that replays it', async () => {
    const { failures } = await runCheck((seed) => (seed === 2 ? { failure: 'node 1 is lost' } : {}))
    expect(failures).toEqual(['seed 2: node 1 is lost\nHEARSAY_SEED=2 npm run verify -- some'])
  })

  it('fails if a case was never exercised, or if a seed does not replay', async () => {
    expect((await runCheck(() => ({ faults: 0 }))).failures).toEqual([
      'no run had any faults, so this case was not tested',
    ])
    let runs = 0
    const { failures } = await runCheck(() => ({ traceHash: `${runs++}` }))
    expect(failures).toEqual(['the same seed produced a different trace'])
  })
})
