import { Fifo } from 'hearsay-common'
import type { PluginContext } from '../../node/plugin.ts'

/** How long listeners can run before the backlog yields to the event loop, in milliseconds. */
const SLICE_MS = 4
/** While this many events are waiting, the node accepts no further events from other members. */
const MAX_WAITING = 512

/**
 * Delivers user events in order, and spreads a backlog over several turns of the event loop. Events often become due
 * in batches: a push-pull brings hundreds of missed events, and one write of the snapshot releases all that waited for
 * it. Slow listeners would otherwise keep the node from answering probes until the whole batch has been delivered.
 */
export class EventBacklog {
  readonly #context: PluginContext
  readonly #deliveries = new Fifo<() => void>()
  /** When the current callback of the event loop delivered its first event. */
  #sliceStartedAt: number | undefined
  #isRunning = false
  #isScheduled = false
  #isClosed = false

  constructor(context: PluginContext) {
    this.#context = context
    context.hook('close', () => {
      this.#isClosed = true
      this.#run()
    })
  }

  /** Calls `deliver` at once, unless earlier events are waiting or the listeners have used up their time. */
  add(deliver: () => void): void {
    this.#deliveries.push(deliver)
    this.#run()
  }

  #run(): void {
    if (this.#isRunning) return // a listener has sent an event
    this.#isRunning = true
    while (this.#deliveries.length > 0 && (this.#isClosed || this.#hasTime())) this.#deliveries.shift()?.()
    this.#isRunning = false
    this.#context.membership.serf.layer.acceptsEvents = this.#deliveries.length < MAX_WAITING
    if (this.#deliveries.length === 0 || this.#isScheduled) return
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
}
