import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Conditions } from '../packages/lab/src/experiments/plan/conditions.ts'
import type { Performance } from '../packages/lab/src/experiments/plan/measure-settings.ts'
import type { SwimOptions } from '../packages/hearsay/src/protocols/membership/swim/options.ts'
import { HEARSAY } from '../test/support/project.ts'
import { runProgram } from '../test/support/run-program.ts'
import { comparePlan, type PlanComparison } from './plan/compare.ts'
import { liveOnLoopback, type RealFigures, type RealLife } from './plan/live-on-loopback.ts'
import { measureLatency } from './plan/loopback-latency.ts'

/** A plan and how its recommendation is tried. */
export interface PlanTrial
  extends Pick<RealLife, 'happenings' | 'restLimitMs' | 'mortals' | 'perProcess' | 'makeHost' | 'progress' | 'signal'> {
  /** Members that are planned for. */
  readonly plannedNodes: number
  /** Members that really run. */
  readonly nodes: number
  readonly loss: number
  /** As on the command line. */
  readonly targets: readonly string[]
  /** Clusters that are simulated to predict the real one. */
  readonly runs: number
}

/** What a plan promised and what a real cluster did. */
export interface PlanFigures {
  readonly command: string
  readonly settings: Partial<SwimOptions>
  /** Of one hop, as the prediction was told. */
  readonly latencyMs: number
  readonly comparisons: readonly PlanComparison[]
  readonly real: RealFigures
}

/** A full trial, but for what makes hosts. */
export const PLAN_TRIAL: Omit<PlanTrial, 'makeHost' | 'progress' | 'signal'> = {
  plannedNodes: 500,
  nodes: 32,
  loss: 0.01,
  targets: ['--detect-p99', '5s', '--bytes', '20k'],
  runs: 20,
  happenings: { events: 40, kills: 24, deaths: 24 },
  restLimitMs: Number.POSITIVE_INFINITY,
  mortals: 6,
  perProcess: 13,
}

const PLAN_LIMIT_MS = 1_800_000

/** What `hearsay plan --check FILE --json` prints, as far as it is needed here. */
interface Prediction {
  readonly conditions: Conditions
  readonly settings: Partial<SwimOptions>
  readonly performance: Performance
}

/**
 * Plans a cluster with the command that ships, asks it what that configuration does among as many nodes as one machine
 * runs, runs these for real, and compares. Their network is loopback as it is on this machine, whose latency is
 * measured, with the loss that the plan was told.
 * @throws Error if there is no plan, or the cluster does not form
 */
export async function measurePlan(trial: PlanTrial): Promise<PlanFigures> {
  const { plannedNodes, loss, targets, progress, signal } = trial
  const args = ['plan', '--nodes', String(plannedNodes), '--loss', String(loss), ...targets]
  const command = `hearsay ${args.join(' ')}`
  progress(command)
  const configuration = await plan(args, signal)
  progress('latency of loopback')
  const latencyMs = await measureLatency(trial)
  progress(`what it predicts of ${trial.nodes} nodes, ${latencyMs.toFixed(3)} ms apart`)
  const { conditions, settings, performance } = await predict(configuration, trial, latencyMs)
  const real = await liveOnLoopback({ ...trial, settings, conditions })
  return { command, settings, latencyMs, comparisons: comparePlan(performance.samples, real), real }
}

/** The same configuration from one thread and from two, since it must not depend on that. */
async function plan(args: readonly string[], signal: AbortSignal): Promise<string> {
  const one = await hearsay([...args, '--workers', '1'], signal)
  const two = await hearsay([...args, '--workers', '2'], signal)
  if (one !== two) throw new Error(`${args.join(' ')}: one worker and two came to different plans`)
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
  const limits = { limitMs: PLAN_LIMIT_MS, signal }
  const { code, stdout, stderr } = await runProgram(process.execPath, [HEARSAY, ...args], limits)
  if (code !== 0) throw new Error(`hearsay ${args.join(' ')} ended with ${code}: ${stderr.slice(-1000)}`)
  return stdout
}
