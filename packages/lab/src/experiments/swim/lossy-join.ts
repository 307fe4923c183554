import type { SwimOptions } from 'hearsay'
import type { PeerId } from 'hearsay/core'
import { SwimCluster } from '../cluster/swim-cluster.ts'
import { type ProtocolVariant, SelfTerminatingProcess } from './self-terminating-process.ts'

/** Options for {@link membersSeen}. */
export interface LossyJoin {
  readonly seed: number
  readonly swim: Partial<SwimOptions>
  /**
   * A protocol variant from the SWIM paper. If unset, the run uses hearsay's behavior, which lets a member rejoin after
   * it was falsely declared dead.
   */
  readonly variant?: ProtocolVariant
}

/**
 * Runs the scenario of section 5.3 of the paper: processes join one at a time while 10% of datagrams are lost. The run
 * lasts 175 s.
 *
 * @returns The final member count of the first process that was not expelled. The count includes that process.
 */
export function membersSeen({ seed, swim, variant }: LossyJoin): number {
  const processes: SelfTerminatingProcess[] = []
  const cluster = new SwimCluster({
    seed,
    size: PROCESSES,
    swim,
    network: { loss: LOSS },
    startsAt: (node) => node * JOIN_EVERY_MS,
    ...(variant && {
      wrap: (env, make) => {
        const process = new SelfTerminatingProcess(env, make, variant)
        processes[env.self] = process
        return process
      },
    }),
  })
  for (let node = 1; node < PROCESSES; node++) {
    cluster.sim.at(node * JOIN_EVERY_MS + 1, () => cluster.swim(node).join(contactOf(processes, node)))
  }
  cluster.sim.run(UNTIL_MS)
  return cluster.swim(contactOf(processes, PROCESSES)).liveCount
}

/** Returns the first process that has not been expelled. */
function contactOf(processes: readonly SelfTerminatingProcess[], before: number): PeerId {
  const found = processes.slice(0, before).findIndex((process) => !process.isDeclaredDead)
  return Math.max(0, found) as PeerId
}

const PROCESSES = 17
const LOSS = 0.1
const JOIN_EVERY_MS = 5000
const UNTIL_MS = 175_000
