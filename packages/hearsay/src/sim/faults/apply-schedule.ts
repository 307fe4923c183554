import { randomFloat } from 'hearsay-common'
import type { LayerFactory } from '../engine/sim-node.ts'
import type { Simulation } from '../engine/simulation.ts'
import { EventTap } from './event-tap.ts'
import { faultRandom } from './fault-random.ts'
import type { Fault, FaultSchedule } from './fault.ts'
import { injectFault } from './inject-fault.ts'

/** Options for {@link applySchedule}. */
export interface ApplyOptions {
  /** Creates the stack for a node that restarts. `env.self` identifies the node. */
  readonly restart: LayerFactory
  /** Called each time a fault starts. The `at` field of the argument is the actual start time. */
  readonly onBegin?: (fault: Fault) => void
}

/**
 * Schedules the start and end of every fault.
 *
 * A fault that has no effect, such as crashing a crashed node, is ignored. When a fault ends, only its own effects are
 * undone.
 *
 * @example
 * applySchedule(sim, [{ kind: 'crash', at: 1000, durationMs: 5000, nodes: [0] }], { restart: createLayer })
 */
export function applySchedule(sim: Simulation, schedule: FaultSchedule, options: ApplyOptions): void {
  const eventTap = new EventTap(sim)
  for (const fault of schedule) {
    const start = (): void => repeat(sim, fault, () => begin(sim, fault, options))
    const { when } = fault
    sim.at(fault.at, when === undefined ? start : () => eventTap.once(when, start))
  }
}

function begin(sim: Simulation, fault: Fault, { restart, onBegin }: ApplyOptions): void {
  const { every: _, when: __, ...once } = fault
  const now: Fault = { ...once, at: sim.now }
  const undo = injectFault(sim, now, restart)
  if ('durationMs' in now && now.durationMs !== undefined) sim.at(sim.now + now.durationMs, undo)
  onBegin?.(now)
}

/** Calls `start` now, and again for each repetition of the fault. */
function repeat(sim: Simulation, fault: Fault, start: () => void): void {
  const { every } = fault
  start()
  if (every === undefined) return
  const { periodMs, jitterMs = 0, times = Number.POSITIVE_INFINITY, untilMs = Number.POSITIVE_INFINITY } = every
  const first = sim.now
  const plan = (done: number): void => {
    const lateMs = jitterMs * randomFloat(faultRandom(sim, fault, done))
    const at = first + done * periodMs + lateMs
    if (done >= times || at > untilMs) return
    sim.at(at, () => {
      start()
      plan(done + 1)
    })
  }
  plan(1)
}
