import { type ChildOptions, runInChild } from '../../../test/support/run-in-child.ts'
import type { CrashStats, CrashPlan } from './measure-crashes.ts'
import type { SimStats, SimPlan } from './measure-sim.ts'

/** Options for running a case. Each case runs in its own process so that memory is measured separately. */
export type CaseOptions = Omit<ChildOptions, 'nodeFlags'>

/** The benchmark measures CPU time, and the garbage collector's helper threads use more of it than they save. */
const ONE_THREAD = '--single-threaded-gc'
const SIM_FLAGS = [ONE_THREAD, '--max-old-space-size=12000']
/** Enlarges the young generation, where most objects live for about ten thousand events. */
const CRASH_FLAGS = [ONE_THREAD, '--min-semi-space-size=64', '--max-semi-space-size=64']

/** A cluster with full membership in which 1% of the nodes crash. */
export const CRASHES: CrashPlan = { nodes: 75_000, crashes: 750, crashMs: 20_000, virtualMs: 30_000 }

/** Returns the plan for a cluster of SWIM nodes or of ping-only nodes. */
export function simPlan(layer: SimPlan['layer'], nodes: number, groupSize: number, virtualMs: number): SimPlan {
  return { layer, nodes, groupSize, virtualMs, loss: 0.01, trace: 'hash' }
}

export function simCase(plan: SimPlan, options: CaseOptions): Promise<SimStats> {
  return runInChild('bench/lab/sim/sim-process.js', plan, { ...options, nodeFlags: SIM_FLAGS })
}

export function crashCase(
  plan: CrashPlan,
  options: CaseOptions,
  budgetBytes: number = 8 * 2 ** 30,
): Promise<CrashStats> {
  // Without a limit, V8 lets garbage grow beyond the budget. The rest is for the young generation and typed arrays.
  const heapMiB = Math.floor((0.72 * budgetBytes) / 2 ** 20) - 100
  const nodeFlags = [...CRASH_FLAGS, `--max-old-space-size=${heapMiB}`]
  return runInChild('bench/lab/sim/crash-process.js', plan, { ...options, nodeFlags })
}
