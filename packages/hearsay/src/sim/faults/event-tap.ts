import type { LayerEvent } from '../../core/event.ts'
import type { MemberGoneEvent } from '../../core/ports.ts'
import type { Simulation } from '../engine/simulation.ts'
import type { Trigger } from './fault.ts'

/** The kinds of membership event that a fault's trigger can count. */
export const TRIGGER_COUNTERS = ['joins', 'suspicions', 'refutations', 'deaths', 'leaves'] as const

type TriggerCounter = (typeof TRIGGER_COUNTERS)[number]

/** A trigger that has not fired yet. */
interface PendingTrigger {
  readonly trigger: Trigger
  readonly counts: Map<string, number>
  readonly action: () => void
}

/**
 * Counts the events that simulated nodes emit. Fires a fault trigger when its event has occurred the required number of
 * times.
 */
export class EventTap {
  readonly #sim: Simulation
  #pending: readonly PendingTrigger[] = []

  constructor(sim: Simulation) {
    this.#sim = sim
    sim.onEvent((_, event) => {
      if (this.#pending.length > 0) this.#onEvent(event)
    })
  }

  /**
   * Starts counting events, and runs `action` once when the counts satisfy `trigger`. The action is deferred until the
   * current event handler returns.
   */
  once(trigger: Trigger, action: () => void): void {
    this.#pending = [...this.#pending, { trigger, counts: new Map(), action }]
  }

  #onEvent(event: LayerEvent): void {
    const { now } = this.#sim
    const counter = counterFor(event)
    for (const pending of this.#pending) {
      const { trigger, counts, action } = pending
      const isTooLate = now > (trigger.untilMs ?? Number.POSITIVE_INFINITY)
      if (!isTooLate) {
        count(counts, `events.${event.type}`)
        if (counter !== undefined) count(counts, counter)
        if (!isFulfilled(trigger, counts)) continue
        this.#sim.at(now, action)
      }
      this.#pending = this.#pending.filter((other) => other !== pending)
    }
  }
}

function counterFor(event: LayerEvent): TriggerCounter | undefined {
  switch (event.type) {
    case 'member-joined':
      return 'joins'
    case 'member-suspected':
      return 'suspicions'
    case 'member-refuted':
      return 'refutations'
    case 'member-gone':
      return (event as MemberGoneEvent).member.state === 'left' ? 'leaves' : 'deaths'
    default:
      return undefined
  }
}

function count(counts: Map<string, number>, key: string): void {
  counts.set(key, (counts.get(key) ?? 0) + 1)
}

function isFulfilled(trigger: Trigger, counts: ReadonlyMap<string, number>): boolean {
  const isEnough = (key: string, min = 0): boolean => (counts.get(key) ?? 0) >= min
  return (
    TRIGGER_COUNTERS.every((counter) => isEnough(counter, trigger[counter])) &&
    Object.entries(trigger.events ?? {}).every(([type, min]) => isEnough(`events.${type}`, min))
  )
}
