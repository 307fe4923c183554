import { readFileSync, writeFileSync } from 'node:fs'
import { Worker } from 'node:worker_threads'
import { builtScript, inProject } from '../../support/project.ts'
import { runScenario, runScenarios, SCENARIOS } from '../../simulation/determinism/scenarios.ts'
import type { Check, CheckSize, Report } from '../check.ts'

/**
 * The trace hash and counters of each scenario with seed 1, by name. A change means that the node or the simulator
 * behaves differently. If that is intended, run `HEARSAY_RECORD=1 npm run verify -- determinism` and say why in the commit.
 */
const RECORDED_FILE = inProject('test/simulation/determinism/recorded-traces.json')
const RUNS = { small: 1, full: 4 }
/** Numbers of concurrent worker threads; each thread runs every scenario. */
const WORKERS: Readonly<Record<CheckSize, readonly number[]>> = { small: [1], full: [1, 4] }
const SCRIPT = 'test/simulation/determinism/scenarios-process.js'

/** The same seed gives the same run: repeatedly, and in other threads. */
export const check: Check = {
  name: 'determinism',
  title: 'ten scenarios produce their recorded traces in every run, and in worker threads',
  async run(size, report, signal) {
    if (process.env['HEARSAY_RECORD'] === '1') return record(report)
    const recorded = JSON.parse(readFileSync(RECORDED_FILE, 'utf8')) as Readonly<Record<string, string>>
    const expected = SCENARIOS.map(({ name }) => recorded[name] ?? 'a recorded trace')
    report.figure('scenarios', SCENARIOS.length)
    await repeat(expected, RUNS[size], report, signal)
    if (size === 'full') await expectDistinctTraces(expected, report)
    const script = builtScript(SCRIPT)
    for (const workers of WORKERS[size]) await inWorkers(script, expected, workers, report)
  },
}

async function record(report: Report): Promise<void> {
  const outcomes = await runScenarios(1)
  const byName = Object.fromEntries(SCENARIOS.map(({ name }, i) => [name, outcomes[i]]))
  writeFileSync(RECORDED_FILE, `${JSON.stringify(byName, undefined, 2)}\n`)
  report.note(`recorded ${outcomes.length} traces in ${RECORDED_FILE}; run the check again to verify them`)
}

async function repeat(expected: readonly string[], runs: number, report: Report, signal: AbortSignal): Promise<void> {
  let done = 0
  for (; done < runs; done++) {
    signal.throwIfAborted()
    if (done % 10 === 9) report.progress(`run ${done + 1} of ${runs}`)
    compare(expected, await runScenarios(1), `run ${done + 1}`, report)
  }
  report.figure('runs per scenario', done)
}

function compare(expected: readonly string[], outcomes: readonly string[], where: string, report: Report): void {
  report.expect(outcomes.length === expected.length, `${where} had ${outcomes.length} scenarios`)
  for (const [i, { name }] of SCENARIOS.entries()) {
    report.expect(
      outcomes[i] === expected[i],
      `"${name}" diverged in ${where}: got ${outcomes[i]}, expected ${expected[i]}`,
    )
  }
}

/** Shows that the check can fail: the trace differs between scenarios and between seeds. */
async function expectDistinctTraces(expected: readonly string[], report: Report): Promise<void> {
  report.expect(new Set(expected).size === expected.length, 'two scenarios have the same trace')
  for (const [i, scenario] of SCENARIOS.entries()) {
    report.expect((await runScenario(scenario, 2)) !== expected[i], `"${scenario.name}" does not depend on its seed`)
  }
}

async function inWorkers(script: string, expected: readonly string[], workers: number, report: Report): Promise<void> {
  report.progress(`${workers} worker threads`)
  const outcomes = await Promise.all(Array.from({ length: workers }, () => runInWorker(script)))
  for (const [i, outcome] of outcomes.entries()) compare(expected, outcome, `worker thread ${i + 1}`, report)
  report.figure('worker threads', workers)
}

function runInWorker(script: string): Promise<string[]> {
  return new Promise((resolve, reject) => {
    const worker = new Worker(script)
    worker.once('message', resolve)
    worker.once('error', reject)
    worker.once('exit', (code) => reject(new Error(`a worker thread exited with code ${code} without a result`)))
  })
}
