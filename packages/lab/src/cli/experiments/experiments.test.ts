import { stripVTControlCharacters } from 'node:util'
import { describe, expect, it } from 'vitest'
import {
  claimsOf,
  type Experiment,
  type ExperimentRun,
  runExperiments,
  type RunProgress,
} from '../../experiments/index.ts'
import { Output } from '../../../../agent/src/cli/output/output.ts'
import { chooseExperiments, createProgressListener } from './run-experiments.ts'
import { runJson } from './result-json.ts'
import { printResults, printTotals } from './result-table.ts'

function experimentOf(id: string, value = 2): Experiment {
  const claim = {
    id: 'c',
    text: 'x is two',
    measure: 'x',
    published: 2,
    unit: 's',
    provenance: 'source',
    band: { max: 3 },
  } as const
  const run = (): Promise<{ x: { value: number; low: number; high: number } }> =>
    Promise.resolve({ x: { value, low: value - 1, high: value + 1 } })
  return { id, title: 'a title', source: 'a source', seconds: 1, parameters: { n: 1 }, claims: [claim], run }
}

const broken: Experiment = { ...experimentOf('broken'), run: () => Promise.reject(new Error('no luck')) }
const all = [experimentOf('first'), experimentOf('second')]

function runOf(...experiments: Experiment[]): Promise<ExperimentRun> {
  return runExperiments(experiments, { seed: 1, scale: 1, runs: 1, signal: new AbortController().signal })
}

function written(mode: 'human' | 'tsv', run: ExperimentRun): string {
  let text = ''
  printResults(new Output(mode, (more) => (text += more)), run, true)
  return stripVTControlCharacters(text) // colors depend on the environment
}

describe('chooseExperiments', () => {
  it('returns all experiments, or the named ones without duplicates', () => {
    expect(chooseExperiments(all, [], true)).toBe(all)
    expect(chooseExperiments(all, ['second', 'first', 'second'], false).map(({ id }) => id)).toEqual([
      'second',
      'first',
    ])
  })

  it('rejects an empty, conflicting or unknown selection', () => {
    expect(() => chooseExperiments(all, [], false)).toThrow('or --all')
    expect(() => chooseExperiments(all, ['first'], true)).toThrow('not both')
    expect(() => chooseExperiments(all, ['frist'], false)).toThrow('unknown experiment "frist"; did you mean "first"?')
  })
})

describe('createProgressListener', () => {
  it('shows the first running experiment until it finishes', () => {
    const first: RunProgress = { experiment: experimentOf('first'), index: 0, count: 5, done: 0.25, seconds: 10 }
    const second = { ...first, experiment: experimentOf('second'), index: 1 }
    const updates: unknown[][] = []
    const onProgress = createProgressListener({ update: (...update) => updates.push(update) })
    for (const progress of [second, first, second, { ...first, done: 1 }]) onProgress(progress)
    expect(updates.map(([label]) => label)).toEqual(['[2/5] second', '[1/5] first', '[1/5] first', '[2/5] second'])
    expect(updates[0]).toEqual(['[2/5] second', 0.25, 30])
  })
})

describe('experiment results', () => {
  it('print as TSV: experiment, claim, verdict, measured, interval, published, band, unit, kind', async () => {
    expect(written('tsv', await runOf(experimentOf('first')))).toBe('first\tc\tpasses\t2\t1\t3\t2\t\t3\ts\tpublished\n')
  })

  it('print with their claims', async () => {
    const text = written('human', await runOf(experimentOf('first', 9)))
    expect(text.replace(/\s+/g, ' ')).toContain(
      'x is two fails: measured 9 s (95 % confidence: 8 to 10 s); claimed 2 s; accepted at most 3 s',
    )
  })

  it('count published figures apart from regression guards, as text and as JSON', async () => {
    const failing = experimentOf('guard', 9)
    const guard = { ...failing, claims: failing.claims.map((claim) => ({ ...claim, provenance: 'pilot' as const })) }
    const run = await runOf(...all, guard)
    let text = ''
    printTotals(new Output('human', (more) => (text += more)), claimsOf(run))
    expect(text).toBe('Published figures: 2 of 2 pass\nRegression guards: 0 of 1 pass\n')
    expect(runJson(run, undefined)).toHaveProperty('totals', {
      published: { inRange: 2, outOfRange: 0, undecided: 0 },
      guard: { inRange: 0, outOfRange: 1, undecided: 0 },
    })
  })

  it('print as JSON, including failed experiments', async () => {
    const json = JSON.parse(JSON.stringify(runJson(await runOf(experimentOf('first'), broken), undefined))) as object
    expect(json).toMatchObject({
      schema: 2,
      isCancelled: false,
      results: [
        {
          id: 'first',
          outcome: 'finished',
          claims: [{ id: 'c', verdict: 'passes', isInBand: true, measured: { value: 2 } }],
        },
        { id: 'broken', outcome: 'failed', error: 'no luck', claims: [] },
      ],
    })
  })
})
