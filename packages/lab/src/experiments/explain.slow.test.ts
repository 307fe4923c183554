import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { stripVTControlCharacters } from 'node:util'
import { describe, expect, it, onTestFinished } from 'vitest'
import { PROJECT } from '../../../../test/support/project.ts'
import { runLab } from '../../../../test/support/run-cli.ts'
import { Output } from '../../../agent/src/cli/output/output.ts'
import { printResults } from '../cli/experiments/result-table.ts'
import { evaluateClaims } from './evaluate-claims.ts'
import type { Measurement } from './experiment.ts'
import { explain } from './explain.ts'
import { type Experiment, type ExperimentRun, experiments, type FinishedExperiment } from './index.ts'
import { reportPage } from './report/report-page.ts'
import { SUMMARIES } from './summaries.ts'

/** A result with the expected value for everything that the experiment's claims and figures show. */
function resultOf(experiment: Experiment, changes: Readonly<Record<string, Measurement>> = {}): FinishedExperiment {
  const points = (experiment.figures ?? []).flatMap(({ series }) => series.flatMap((one) => one.points))
  const measurements: Record<string, Measurement> = {}
  for (const { measure = '' } of points) measurements[measure] = { value: 1234.5 }
  for (const { measure, published, band } of experiment.claims)
    measurements[measure] = { value: published ?? band.min ?? band.max ?? 0, low: 0.001234, high: 123_456 }
  Object.assign(measurements, changes)
  return { outcome: 'finished', experiment, seconds: 1, measurements, claims: evaluateClaims(experiment, measurements) }
}

function runOf(result: FinishedExperiment): ExperimentRun {
  return { seed: 1, scale: 1, runs: 1, seconds: 1, isCancelled: false, results: [result] }
}

function printed(result: FinishedExperiment): string {
  let text = ''
  printResults(new Output('human', (more) => (text += more)), runOf(result), true, 80)
  return stripVTControlCharacters(text)
}

/** The summaries of these also quote measurements that no claim or figure names. */
const RUN_FOR_REAL = ['swim', 'scuttlebutt', 'gossipsub-simsub']

const tooWide = (text: string): string[] => text.split('\n').filter((line) => line.length > 80)

describe('an experiment', () => {
  it('has a summary', () => {
    expect(Object.keys(SUMMARIES).sort()).toEqual(experiments.map(({ id }) => id).sort())
  })

  it.each(experiments)('$id fits 80 columns, with whole words and no empty column', async (experiment) => {
    const context = { seed: 1, scale: 0.01, signal: new AbortController().signal, progress: () => {} }
    const result = resultOf(experiment, RUN_FOR_REAL.includes(experiment.id) ? await experiment.run(context) : {})
    const text = printed(result)
    expect(tooWide(text)).toEqual([])
    const { question, paragraphs } = explain(result, 1)
    for (const sentence of [question, ...paragraphs, ...experiment.claims.map((claim) => claim.text)])
      expect(text.replace(/\s+/g, ' ')).toContain(sentence)
    expect(text).not.toMatch(/undefined|NaN|\bpilot-|\b1e\d\b|-k\d|\b[sm]-s\b/)
    for (const [table] of reportPage(runOf(result), new Date(0)).matchAll(/<tbody>.*?<\/tbody>/gs)) {
      const rows = table.split('</tr>').map((row) => [...row.matchAll(/<td>(.*?)<\/td>/gs)].map(([, cell]) => cell))
      expect(rows[0]?.filter((_, column) => rows.every((row) => !row[column]))).toEqual([])
    }
  })

  it('says so if it contradicts the paper, in the terminal and in the report', () => {
    const demers = experiments.find(({ id }) => id === 'demers-rumor-tables') as Experiment
    const agreeing = printed(resultOf(demers))
    expect([/agrees with its source/.test(agreeing), /disagrees/.test(agreeing)]).toEqual([true, false])
    const result = resultOf(demers, { 't1-k1-residue': { value: 0.5 } })
    for (const text of [printed(result).replace(/\s+/g, ' '), reportPage(runOf(result), new Date(0))]) {
      expect(text).toMatch(/leaves 50% of the sites.*This run disagrees with the paper.*the result is 0.5, but/s)
      expect(text).not.toContain('run agrees')
    }
  })
})

describe('a scenario', () => {
  const ORDER: Readonly<Record<string, RegExp>> = {
    'partition.yaml': /separates.*suspects.*declares.*no quorum.*rejects the write.*heals.*has a quorum.*all 5 nodes/s,
    'rolling-restart.yaml': /n5 is killed.*n5 failed.*n5 join.*n7 loses power.*n7 failed.*agree on the members/s,
    'storm.yaml':
      /control off:.*sends 1000.*suspects.*control on:.*sends 1000.*No node is overloaded.*OFF.*ON.*events delivered [\d.]+ % [\d.]+ %.*Conclusion: .*lowered "false suspicions" from \d+ times to 0 times/s,
    'topic-burst.yaml': /sends 1000 messages.*overloaded.*all 5 nodes.*No node is overloaded/s,
  }

  it.each(readdirSync(join(PROJECT, 'examples')).filter((file) => file.endsWith('.yaml')))(
    '%s shows what happened, in order and in 80 columns',
    async (file) => {
      const { stdout } = await runLab(['sim', 'run', join(PROJECT, 'examples', file)], { isTerminal: true })
      expect(stripVTControlCharacters(stdout).replace(/\s+/g, ' ')).toMatch(ORDER[file] as RegExp)
      expect(tooWide(stripVTControlCharacters(stdout))).toEqual([])
    },
  )

  it.each([
    'options: { partition: { expected: 5 } }\nfaults: [{ at: 20000, kind: partition, groups: [[0, 1], [2, 3, 4]], durationMs: 30000 }]',
    'protocol: swim\nsettings: { partitionGuard: true }\nactions: [{ at: 20000, kind: partition, groups: [[0, 1]] }, { at: 50000, kind: heal }]',
  ])('shows the loss and the return of a quorum, also beside a pipe: %#', async (yaml) => {
    const timeline = await timelineOf(`nodes: 5\ndurationMs: 80000\n${yaml}`)
    expect(timeline).toMatch(/20.0 s .*partition.*suspects.*no quorum.*50.0 s .*partition.*quorum/s)
  })

  it.each([
    [
      'stack: swim, faults: [{ at: 0, kind: cut, from: [0], to: [1] }, { at: 1, kind: heal }]',
      /from n0 to n1.*Repair/s,
    ],
    ['stack: swim, faults: [{ at: 90000, kind: crash, nodes: [1] }]', /ends before the crash at 90.0 s/],
    ['stack: swim, faults: [{ at: 0, kind: crash, nodes: [0, 1, 2] }]', /No node is running/],
    ['protocol: swim, settings: { partitionGuard: true }', /waits for its first quorum.*has a quorum/s],
    [
      'protocol: sale, settings: { units: 9 }, actions: [{ at: 1000, kind: crash, nodes: [0] }, { at: 15000, kind: burst, node: 1, count: 9 }]',
      /units belong to nodes/,
    ],
  ])('explains %s', async (fields, expected) => {
    expect((await timelineOf(`{ nodes: 3, durationMs: 20000, ${fields} }`)).replace(/\s+/g, ' ')).toMatch(expected)
  })

  it('has the results of both runs of a comparison in its JSON', async () => {
    const { stdout } = await simulate(
      '{ protocol: swim, nodes: 3, durationMs: 5000, compare: partitionGuard }',
      '--json',
    )
    const { compare, off, on } = JSON.parse(stdout) as Record<string, unknown>
    expect([compare, typeof off, typeof on]).toEqual(['partitionGuard', 'object', 'object'])
    expect(on).not.toEqual(off)
  })

  it.each(['stormControll', 'handlerMs', 7])('cannot compare %j, which is no boolean setting', async (compare) => {
    const { code, stderr } = await simulate(JSON.stringify({ protocol: 'topics', nodes: 3, durationMs: 5000, compare }))
    expect(code).toBe(2)
    expect(stderr).toMatch(/compare.*stormControl/s)
  })

  it('keeps the rare events of a long timeline', async () => {
    const writes = Array.from({ length: 150 }, (_, i) => ({ at: 100 * i, kind: 'write', node: 0 }))
    const actions = [{ at: 0, kind: 'loss', probability: 0.01 }, ...writes, { at: 9000, kind: 'crash', nodes: [2] }]
    const timeline = await timelineOf(JSON.stringify({ protocol: 'store', nodes: 3, durationMs: 20_000, actions }))
    expect(timeline).toMatch(/loses 1%.*Not shown: \d+ later lines.*n2 crashes.*n2 has failed/s)
    expect(timeline.split('\n').length).toBeLessThan(100)
  })
})

async function timelineOf(scenario: string): Promise<string> {
  return (await simulate(scenario)).stderr
}

function simulate(scenario: string, ...flags: string[]): ReturnType<typeof runLab> {
  const folder = mkdtempSync(join(tmpdir(), 'hearsay-timeline-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  writeFileSync(join(folder, 'run.yaml'), scenario)
  return runLab(['sim', 'run', join(folder, 'run.yaml'), ...flags])
}
