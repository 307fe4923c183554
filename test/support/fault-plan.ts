import { deriveSeed, randomInt, Rng } from 'hearsay-common'
import type { Fault, FaultSchedule } from '../../packages/hearsay/src/sim/faults/fault.ts'
import { RANDOM_FAULTS, randomSchedule } from '../../packages/hearsay/src/sim/index.ts'

/** The cluster and the random faults of a seed, for the checks of single protocols. */
export interface Plan {
  readonly nodes: number
  readonly durationMs: number
  readonly loss: number
  /** Whether a layer-level run encodes its messages. Default nodes always do. */
  readonly wire: boolean
  /** The faults, with times relative to the start of the run. */
  readonly schedule: FaultSchedule
}

/** The time for the cluster to form before faults begin, in milliseconds. */
export const SETTLE_MS = 15_000

/** Derives a run's plan from its seed. */
export function planOf(seed: number): Plan {
  const rng = new Rng(deriveSeed(seed, 0x5eed))
  const random = (): number => rng.next()
  const nodes = 3 + randomInt(random, 38)
  const durationMs = 30_000 + randomInt(random, 90_000)
  const intensity = 2 + randomInt(random, 10)
  const restarts = randomInt(random, 2) === 0
  const kinds = RANDOM_FAULTS
  const scheduleOptions = { nodes, durationMs, intensity, restarts, kinds, triggered: 0.2, repeated: 0.2 }
  const schedule = randomSchedule(rng, scheduleOptions)
  const loss = randomInt(random, 4) / 100
  return { nodes, durationMs, loss, wire: seed % 5 === 0, schedule: schedule.map(afterSettling) }
}

/** Delays a fault until the cluster has formed. */
export function afterSettling(fault: Fault): Fault {
  const at = fault.at + SETTLE_MS
  const { when } = fault
  return when?.untilMs === undefined
    ? { ...fault, at }
    : { ...fault, at, when: { ...when, untilMs: when.untilMs + SETTLE_MS } }
}
