import { HearsayError } from 'hearsay-common'
import type { Drain } from '../../node/leave.ts'
import type { Context } from '../../plugin-api/context.ts'
import { DrainState } from '../../plugin-api/drain-state.ts'

/** An event that is held back until the node has joined. */
interface HeldEvent {
  readonly name: string
  readonly payload: Uint8Array
  readonly coalesce: boolean
}

/**
 * Sends a node's user events. Until the node has joined, events are delivered locally but not yet gossiped. The node
 * does not know the cluster's Lamport time yet, so other members would discard the events as old.
 */
export class EventSender {
  readonly #context: Context
  readonly #state: DrainState
  readonly #held: HeldEvent[] = []
  /** The number of this node's events that are still in the gossip queue, by event name. */
  readonly #queued = new Map<string, number>()

  constructor(context: Context) {
    this.#context = context
    this.#state = new DrainState(context, (drain) => this.#drain(drain))
    context.hook('start', () => void context.joined.then(() => this.#release()))
  }

  /**
   * Returns the event's Lamport time on this node.
   * @throws {HearsayError} `ERR_BUSY` or `ERR_CLOSED`.
   */
  send(name: string, payload: Uint8Array, coalesce: boolean): number {
    const { membership, settings, run } = this.#context
    const { layer } = membership.serf
    this.#state.assertAccepting('send an event')
    if (this.#state.isReady) return run(() => layer.sendEvent(name, payload, coalesce, this.#track(name)))
    if (this.#held.length >= settings.serf.eventBuffer)
      throw new HearsayError(
        'ERR_BUSY',
        `${this.#held.length} events are waiting for the node to join: await node.ready()`,
      )
    this.#held.push({ name, payload: payload.slice(), coalesce })
    return run(() => layer.deliverEvent(name, payload, coalesce))
  }

  #release(): void {
    const { membership, node, run } = this.#context
    if (node.isClosed) return
    for (const { name, payload, coalesce } of this.#held.splice(0))
      run(() => membership.serf.layer.sendEvent(name, payload, coalesce, this.#track(name), true))
  }

  /** Increments the count of queued events, and returns a function that decrements it. */
  #track(name: string): () => void {
    const add = (change: number): void => {
      const count = (this.#queued.get(name) ?? 0) + change
      if (count === 0) this.#queued.delete(name)
      else this.#queued.set(name, count)
    }
    add(1)
    return () => add(-1)
  }

  /**
   * Waits until this node's events have been gossiped, then reports any that might have been lost. Serf has no
   * acknowledgments, so an event counts as sent once it leaves the gossip queue.
   */
  async #drain({ report }: Drain): Promise<void> {
    const isAlone = (): boolean => this.#context.membership.swim.layer.liveCount === 1
    await this.#state.until(() => this.#held.length === 0 && (this.#queued.size === 0 || isAlone()))
    if (this.#queued.size > 0) await this.#state.checkExits()
    const { isolation } = this.#state
    if (isolation === undefined && isAlone()) return
    const reason = isolation === undefined ? 'timeout' : 'no-peer'
    for (const name of new Set([...this.#held.map((event) => event.name), ...this.#queued.keys()])) {
      const message = `user event "${name}" may be lost: ${isolation ?? 'it was still being gossiped when the leave timed out'}`
      report({ kind: 'event', name, reason, isOnDisk: false, message })
    }
  }
}
