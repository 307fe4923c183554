import type { SwimOptions } from 'hearsay'
import { BusyProcess } from '../cluster/busy-process.ts'
import { indexOf, SwimCluster } from '../cluster/swim-cluster.ts'

/** A run in which some members are starved of CPU for several minutes. */
export interface CpuRun {
  readonly seed: number
  readonly members: number
  /** The number of members that are starved of CPU. They are the members with the lowest indexes. */
  readonly stressed: number
  readonly serviceMs: number
  readonly runMs: number
  readonly swim: Partial<SwimOptions>
}

/** How often healthy members were declared dead. `atHealthy` counts only the declarations made by healthy members. */
export interface CpuOutcome {
  readonly falsePositives: number
  readonly atHealthy: number
}

/** Puts some members under CPU stress, and counts the false positives during that time (section V-C of the paper). */
export function runStressed(run: CpuRun): CpuOutcome {
  const processes: BusyProcess[] = []
  const cluster = new SwimCluster({
    seed: run.seed,
    size: run.members,
    swim: run.swim,
    wrap: (env, make) => {
      const process = new BusyProcess(env, make)
      processes[env.self] = process
      return process
    },
  })
  const count = { falsePositives: 0, atHealthy: 0 }
  cluster.onEvent((node, event) => {
    if (event.type !== 'member-gone' || indexOf(event.member) < run.stressed) return
    count.falsePositives++
    if (node >= run.stressed) count.atHealthy++
  })
  cluster.sim.run(SETTLE_MS)
  for (const process of processes.slice(0, run.stressed)) process.serviceMs = run.serviceMs
  cluster.sim.run(run.runMs)
  return count
}

const SETTLE_MS = 3000
