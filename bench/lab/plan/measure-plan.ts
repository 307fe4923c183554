import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Conditions } from '../../../packages/lab/src/experiments/plan/conditions.ts'
import type { Performance } from '../../../packages/lab/src/experiments/plan/measure-settings.ts'
import type { SwimOptions } from '../../../packages/hearsay/src/membership/swim/options.ts'
import { HEARSAY_LAB } from '../../../test/support/project.ts'
import { runProgram } from '../../../test/support/run-program.ts'
import { comparePlan, type PlanComparison } from './compare.ts'
import { runOnLoopback, type LoopbackStats, type LoopbackWorkload } from './run-on-loopback.ts'
import { measureLatency } from './loopback-latency.ts'

/** The inputs to the planner, and how to test its recommendation on a real cluster. */
export interface PlanTrial
  extends Pick<
    LoopbackWorkload,
    'counts' | 'maxIdleMs' | 'killableNodes' | 'perProcess' | 'createHost' | 'progress' | 'signal'
  > {
  /** The cluster size to plan for. */
  readonly plannedNodes: number
  /** The number of real nodes to run. */
  readonly nodes: number
  readonly loss: number
  /** Planner targets, as command-line arguments. */
  readonly targets: readonly string[]
  /** The number of simulated runs used to predict the real cluster. */
  readonly runs: number
}

/** The planner's predictions and the measurements from a real cluster. */
export interface PlanBenchResult {
  readonly command: string
  readonly settings: Partial<SwimOptions>
  /** The measured one-hop latency that was passed to the prediction. */
  readonly latencyMs: number
  readonly comparisons: readonly PlanComparison[]
  readonly real: LoopbackStats
}

/** The settings of a full trial, except for the host factory. */
export const PLAN_TRIAL: Omit<PlanTrial, 'createHost' | 'progress' | 'signal'> = {
  plannedNodes: 500,
  nodes: 32,
  loss: 0.01,
  targets: ['--detect-p99', '5s', '--bytes', '20k'],
  runs: 20,
  counts: { events: 40, kills: 24, deaths: 24 },
  maxIdleMs: Number.POSITIVE_INFINITY,
  killableNodes: 6,
  perProcess: 13,
}

const PLAN_TIMEOUT_MS = 1_800_000

/** The fields that this benchmark uses from the output of `hearsay-lab plan --check FILE --json`. */
interface Prediction {
  readonly conditions: Conditions
  readonly settings: Partial<SwimOptions>
  readonly performance: Performance
}

/**
 * Runs `hearsay-lab plan`, predicts how the recommended configuration behaves in a cluster small enough for one
 * machine, then runs that cluster and compares. The prediction uses this machine's measured loopback latency, and the
 * real cluster drops packets at the planned loss rate.
 *
 * @throws {Error} If the planner finds no configuration or the cluster does not form.
 */
export async function measurePlan(trial: PlanTrial): Promise<PlanBenchResult> {
  const { plannedNodes, loss, targets, progress, signal } = trial
  const args = ['plan', '--nodes', String(plannedNodes), '--loss', String(loss), ...targets]
  const command = `hearsay-lab ${args.join(' ')}`
  progress(command)
  const configuration = await plan(args, signal)
  progress('measuring loopback latency')
  const latencyMs = await measureLatency(trial)
  progress(`predicting ${trial.nodes} nodes with a latency of ${latencyMs.toFixed(3)} ms`)
  const { conditions, settings, performance } = await predict(configuration, trial, latencyMs)
  const real = await runOnLoopback({ ...trial, settings, conditions })
  return { command, settings, latencyMs, comparisons: comparePlan(performance.samples, real), real }
}

/** Runs the planner with one worker and with two, and checks that the configuration is the same. */
async function plan(args: readonly string[], signal: AbortSignal): Promise<string> {
  const one = await hearsay([...args, '--workers', '1'], signal)
  const two = await hearsay([...args, '--workers', '2'], signal)
  if (one !== two) throw new Error(`${args.join(' ')}: the plan differs between one worker and two`)
  return one
}

async function predict(configuration: string, trial: PlanTrial, latencyMs: number): Promise<Prediction> {
  const { nodes, loss, runs, signal } = trial
  const network = ['--nodes', String(nodes), '--loss', String(loss), '--latency', `${latencyMs.toFixed(3)}ms`]
  const folder = await mkdtemp(join(tmpdir(), 'hearsay-plan-'))
  try {
    const file = join(folder, 'hearsay.yaml')
    await writeFile(file, configuration)
    const printed = await hearsay(['plan', '--check', file, ...network, '--runs', String(runs), '--json'], signal)
    return JSON.parse(printed) as Prediction
  } finally {
    await rm(folder, { recursive: true })
  }
}

async function hearsay(args: readonly string[], signal: AbortSignal): Promise<string> {
  const limits = { timeoutMs: PLAN_TIMEOUT_MS, signal }
  const { code, stdout, stderr } = await runProgram(process.execPath, [HEARSAY_LAB, ...args], limits)
  if (code !== 0) throw new Error(`hearsay-lab ${args.join(' ')} exited with code ${code}: ${stderr.slice(-1000)}`)
  return stdout
}
