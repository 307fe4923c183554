import type { TimerId } from '../../core/env.ts'
import type { MapLayer } from './protocol/requests.ts'

/** The keys of the node's timers are small integers. No timer lasts long enough for its key to be used again. */
const KEYS = 0x3fff_ffff

/** A timer has no `action` once it has fired or has been cleared. */
export interface Timer {
  action: ((argument: never) => void) | undefined
  argument: unknown
  readonly group: TimerGroup
}

/** The timers that are due in the same millisecond, and so share one timer of the node. */
interface TimerGroup {
  readonly key: number
  readonly id: TimerId
  readonly timers: Timer[]
  /** The number of timers that have an action. */
  waiting: number
}

/**
 * The timers of the maps' calls. They are like `host.schedule()`, but cheaper. After a pause of the process, a timer
 * fires only once the messages that arrived during the pause have been read.
 */
export class Timers {
  readonly #layer: MapLayer
  readonly #groups = new Map<number, TimerGroup>()

  constructor(layer: MapLayer) {
    this.#layer = layer
  }

  /** Calls `action(argument)` after a delay that counts from `now`, give or take a millisecond. */
  set<T>(now: number, delayMs: number, action: (argument: T) => void, argument: T): Timer {
    const wholeMs = Math.max(0, Math.ceil(delayMs))
    const key = Math.floor(now + wholeMs) % KEYS
    let group = this.#groups.get(key)
    if (group === undefined) {
      group = { key, id: this.#layer.setTimer(wholeMs, key), timers: [], waiting: 0 }
      this.#groups.set(key, group)
    }
    const timer = { action, argument, group }
    group.timers.push(timer)
    group.waiting++
    return timer
  }

  clear(timer: Timer | undefined): void {
    if (timer?.action === undefined) return
    const { group } = timer
    timer.action = timer.argument = undefined
    if (--group.waiting > 0 || this.#groups.get(group.key) !== group) return
    this.#groups.delete(group.key)
    this.#layer.clearTimer(group.id)
  }

  /** Call it when a timer of the layer has fired. */
  onTimeout(key: number): void {
    const group = this.#groups.get(key)
    this.#groups.delete(key)
    for (const timer of group?.timers ?? []) {
      const { action, argument } = timer
      timer.action = timer.argument = undefined
      action?.(argument as never)
    }
  }
}
