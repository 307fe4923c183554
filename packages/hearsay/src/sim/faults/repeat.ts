import { randomFloat } from 'hearsay-common'
import type { Simulation } from '../engine/simulation.ts'
import { faultRandom } from './fault-random.ts'
import type { Fault } from './fault.ts'

/** Calls `begin` now, and again for each repetition of the fault. */
export function repeat(sim: Simulation, fault: Fault, begin: () => void): void {
  const { every } = fault
  begin()
  if (every === undefined) return
  const { periodMs, jitterMs = 0, times = Number.POSITIVE_INFINITY, untilMs = Number.POSITIVE_INFINITY } = every
  const first = sim.now
  const plan = (done: number): void => {
    const lateMs = jitterMs * randomFloat(faultRandom(sim, fault, done))
    const at = first + done * periodMs + lateMs
    if (done >= times || at > untilMs) return
    sim.at(at, () => {
      begin()
      plan(done + 1)
    })
  }
  plan(1)
}
