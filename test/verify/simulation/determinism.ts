import { Worker } from 'node:worker_threads'
import { builtScript } from '../../support/project.ts'
import { installNode } from '../../support/peers.ts'
import { runProgram } from '../../support/run-program.ts'
import { runScenario, runScenarios, SCENARIOS } from '../../swarm/scenarios.ts'
import type { Check, CheckSize, Report } from '../check.ts'

/**
 * The trace hash and counters of each scenario with seed 1. A change means that the protocols or the simulator behave
 * differently. If that is intended, copy the new values from the failure messages and say why in the commit.
 */
const RECORDED: readonly string[] = [
  '55d1114f529f9bcd 537 302 19 55860',
  'dc93a1582f4515be 537 302 19 56200',
  '4a6f15c5b8c4a542 1712 862 65 93621',
  '7a0bafa41752e713 1285 678 31 79950',
  '54ac2782d27ca7fb 580 332 19 58056',
  'd2a9ce61b6d788dc 1570 720 36 119348',
  'dbe42bf097886c65 2047 1039 49 101383',
  'fbc7a0a595179667 928 323 28 73066',
  '4354fa97463b8535 3478 1261 51 117144',
  '0f61365e4ff25393 943 346 33 87367',
]
const RUNS = { small: 4, full: 100 }
/** Numbers of concurrent worker threads; each thread runs every scenario. */
const WORKERS: Readonly<Record<CheckSize, readonly number[]>> = { small: [1], full: [1, 4] }
const OTHER_NODES: Readonly<Record<CheckSize, readonly number[]>> = { small: [], full: [20, 22, 24] }
const SCRIPT = 'test/swarm/scenarios-process.js'
const RUN_TIMEOUT_MS = 120_000

/** The same seed gives the same run: repeatedly, in other threads and on other versions of Node. */
export const check: Check = {
  name: 'determinism',
  title: 'ten scenarios produce their recorded traces in every run, in worker threads and on other versions of Node',
  async run(size, report, signal) {
    const expected = RECORDED
    report.figure('scenarios', SCENARIOS.length)
    await repeat(expected, RUNS[size], report, signal)
    expectDistinctTraces(expected, report)
    const script = builtScript(SCRIPT)
    for (const workers of WORKERS[size]) await inWorkers(script, expected, workers, report)
    for (const version of OTHER_NODES[size]) await onNode(script, version, expected, report, signal)
  },
}

async function repeat(expected: readonly string[], runs: number, report: Report, signal: AbortSignal): Promise<void> {
  let done = 0
  for (; done < runs; done++) {
    signal.throwIfAborted()
    if (done % 10 === 9) report.progress(`run ${done + 1} of ${runs}`)
    compare(expected, runScenarios(1), `run ${done + 1}`, report)
    await new Promise((resolve) => setImmediate(resolve)) // yields so that signal handlers can run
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
function expectDistinctTraces(expected: readonly string[], report: Report): void {
  report.expect(new Set(expected).size === expected.length, 'two scenarios have the same trace')
  for (const [i, scenario] of SCENARIOS.entries()) {
    report.expect(runScenario(scenario, 2) !== expected[i], `"${scenario.name}" does not depend on its seed`)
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

async function onNode(
  script: string,
  major: number,
  expected: readonly string[],
  report: Report,
  signal: AbortSignal,
): Promise<void> {
  report.progress(`Node ${major}`)
  const node = await installNode(major, signal)
  const { code, stdout, stderr } = await runProgram(node, [script], { timeoutMs: RUN_TIMEOUT_MS, signal })
  if (code !== 0) return report.expect(false, `Node ${major} exited with ${code}: ${stderr.slice(-1000)}`)
  const [version = '', ...outcomes] = JSON.parse(stdout) as string[]
  report.expect(version.startsWith(`v${major}.`), `expected Node ${major}, but ${version} ran`)
  compare(expected, outcomes, `Node ${version}`, report)
  report.figure(`Node ${major}`, version)
}
