import { Fifo } from 'hearsay-common'
import type { PluginContext } from '../../node/plugin.ts'

/** How long listeners can run before the backlog yields to the event loop, in milliseconds. */
const SLICE_MS = 4
/** Events keep their order until the backlog is this far behind, in milliseconds. New events then overtake it. */
const MAX_LAG_MS = 1000
/** While this many events are waiting, the node takes no further missed events from push-pulls. */
const MAX_FOR_RECOVERY = 512
/** How many events can wait for a later turn of the event loop. */
const MAX_WAITING = 4096
/**
 * Events cannot wait if the backlog is full, or the node closes. The listeners then get this many milliseconds instead
 * of {@link SLICE_MS}. Only the events that do not fit into that time are dropped.
 */
const LONG_SLICE_MS = 250

/**
 * Spreads the delivery of user events over several turns of the event loop. Events often become due in batches: a
 * push-pull brings hundreds of missed events, and one write of the snapshot releases all that waited for it. Slow
 * listeners would otherwise keep the node from answering probes until the whole batch has been delivered.
 */
export class EventBacklog {
  readonly #context: PluginContext
  readonly #waiting = new Fifo<{ readonly at: number; readonly deliver: () => void }>()
  /** How long the listeners have run in the current callback of the event loop, in milliseconds. */
  #spentMs = 0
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

  /** Calls `deliver` at once, unless the listeners have used up their time or earlier events must go first. */
  add(deliver: () => void): void {
    const at = this.#context.host.elapsed()
    const isLagging = at - (this.#waiting.first?.at ?? at) > MAX_LAG_MS
    if (isLagging && this.#spentMs < SLICE_MS) return this.#measure(deliver)
    this.#waiting.push({ at, deliver })
    this.#run()
  }

  #run(): void {
    if (this.#isRunning) return // a listener has sent an event
    this.#isRunning = true
    for (let next = this.#waiting.first; next !== undefined; next = this.#waiting.first) {
      const mayWait = !this.#isClosed && this.#waiting.length <= MAX_WAITING
      if (mayWait && this.#spentMs >= SLICE_MS) break
      this.#waiting.shift()
      if (this.#spentMs < LONG_SLICE_MS) this.#measure(next.deliver)
      else this.#context.countDrop('ERR_OVERLOADED')
    }
    this.#isRunning = false
    this.#context.membership.serf.layer.recoversEvents = this.#waiting.length < MAX_FOR_RECOVERY
    if (this.#waiting.length === 0 || this.#isScheduled) return
    this.#isScheduled = true
    this.#context.host.defer(() => {
      this.#isScheduled = false
      this.#run()
    })
  }

  #measure(deliver: () => void): void {
    const { host } = this.#context
    const startedAt = host.elapsed()
    deliver()
    const ms = host.elapsed() - startedAt
    if (this.#spentMs === 0 && ms > 0) host.afterCallback(() => (this.#spentMs = 0))
    this.#spentMs += ms
  }
}
