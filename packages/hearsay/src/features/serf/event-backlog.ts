import { Fifo } from 'hearsay-common'
import type { PluginContext } from '../../node/plugin.ts'

/** How long listeners can run before the backlog yields to the event loop, in milliseconds. */
const SLICE_MS = 4
/** Events keep their order until the backlog is this far behind, in milliseconds. New events then overtake it. */
const MAX_LAG_MS = 1000
/** While this many events are waiting, the node takes no further missed events from push-pulls. */
const MAX_FOR_RECOVERY = 512
/** Beyond this many waiting events, the oldest ones are dropped. */
const MAX_WAITING = 4096

/**
 * Spreads the delivery of user events over several turns of the event loop. Events often become due in batches: a
 * push-pull brings hundreds of missed events, and one write of the snapshot releases all that waited for it. Slow
 * listeners would otherwise keep the node from answering probes until the whole batch has been delivered.
 */
export class EventBacklog {
  readonly #context: PluginContext
  readonly #waiting = new Fifo<{ readonly at: number; readonly deliver: () => void }>()
  /** When the current callback of the event loop delivered its first event. */
  #sliceStartedAt: number | undefined
  #isRunning = false
  #isScheduled = false

  constructor(context: PluginContext) {
    this.#context = context
    context.hook('close', () => this.#dropBeyond(0))
  }

  /** Calls `deliver` at once, unless the listeners have used up their time or earlier events must go first. */
  add(deliver: () => void): void {
    const at = this.#context.host.elapsed()
    const isLagging = at - (this.#waiting.first?.at ?? at) > MAX_LAG_MS
    if (isLagging && this.#hasTime()) return deliver()
    this.#waiting.push({ at, deliver })
    this.#dropBeyond(MAX_WAITING)
    this.#run()
  }

  #run(): void {
    if (this.#isRunning) return // a listener has sent an event
    this.#isRunning = true
    while (this.#waiting.length > 0 && this.#hasTime()) this.#waiting.shift()?.deliver()
    this.#isRunning = false
    this.#context.membership.serf.layer.recoversEvents = this.#waiting.length < MAX_FOR_RECOVERY
    if (this.#waiting.length === 0 || this.#isScheduled) return
    this.#isScheduled = true
    this.#context.host.defer(() => {
      this.#isScheduled = false
      this.#run()
    })
  }

  #hasTime(): boolean {
    const { host } = this.#context
    if (this.#sliceStartedAt !== undefined) return host.elapsed() - this.#sliceStartedAt < SLICE_MS
    this.#sliceStartedAt = host.elapsed()
    host.afterCallback(() => (this.#sliceStartedAt = undefined))
    return true
  }

  #dropBeyond(max: number): void {
    while (this.#waiting.length > max) {
      this.#waiting.shift()
      this.#context.countDrop('ERR_OVERLOADED')
    }
  }
}
