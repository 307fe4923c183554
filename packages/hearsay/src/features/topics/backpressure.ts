import { HearsayError } from 'hearsay-common'
import type { Peers } from '../../core/ports.ts'
import type { PluginContext } from '../../node/plugin.ts'
import { TopicFlowControl } from './protocol/flow-control/flow-control.ts'
import { FLOW_PROTOCOL } from './protocol/flow-control/protocol.ts'
import type { TopicSubscriber } from './topic-subscriber.ts'

/** A publish that is waiting for slow subscribers. */
interface QueuedPublish {
  /** The handle that made the call. */
  readonly owner: object | undefined
  send(): void
  fail(error: HearsayError): void
}

/**
 * How many queued messages are sent at a time when a paused topic resumes. Between batches, subscribers can request
 * another pause.
 */
const RESUME_BATCH_SIZE = 64
const RESUME_INTERVAL_MS = 10

/**
 * Applies backpressure between publishers and subscribers. When a local subscriber is slow, this class pauses the
 * remote publishers. When a remote subscriber is slow, this class queues this node's outgoing messages.
 */
export class Backpressure {
  readonly #context: PluginContext
  readonly #onEmpty: () => void
  readonly #flow: TopicFlowControl
  readonly #peers: Peers
  /** Slow local subscribers, by topic. */
  readonly #slow = new Map<string, Set<TopicSubscriber>>()
  readonly #queued = new Map<string, QueuedPublish[]>()
  #blocked = 0

  /** @param onEmpty - Called when a topic's queue of waiting messages has been sent in full. */
  constructor(context: PluginContext, onEmpty: () => void) {
    this.#context = context
    this.#onEmpty = onEmpty
    const flow = context.mount(FLOW_PROTOCOL, (env) => new TopicFlowControl(env, context.trust !== undefined))
    flow.on('resumed', ({ topic }) => this.#onResumed(topic))
    this.#flow = flow.layer
    this.#peers = flow.peers
  }

  /** The number of local subscribers that are currently blocking publishers. */
  get blocking(): number {
    return [...this.#slow.values()].reduce((sum, subscribers) => sum + subscribers.size, 0)
  }

  /** Whether the queue of waiting `publish()` calls is empty. */
  get isEmpty(): boolean {
    return this.#queued.size === 0
  }

  /** The total number of publishes that had to wait. */
  get blocked(): number {
    return this.#blocked
  }

  /**
   * Asks `publisher` to pause a topic because `subscriber` is slow. The pause lasts until no local subscriber is slow.
   */
  hold(topic: string, subscriber: TopicSubscriber, publisher: string): void {
    const slow = this.#slow.get(topic) ?? new Set()
    this.#slow.set(topic, slow.add(subscriber))
    const { settings, membership } = this.#context
    const peer = publisher === settings.name ? membership.self : this.#peers.peerOf(publisher)
    if (peer !== undefined) this.#context.run(() => this.#flow.hold(topic, peer))
  }

  release(topic: string, subscriber: TopicSubscriber): void {
    const slow = this.#slow.get(topic)
    if (slow?.delete(subscriber) !== true || slow.size > 0) return
    this.#slow.delete(topic)
    this.#context.run(() => this.#flow.release(topic))
  }

  /**
   * Returns whether a new message must {@link wait}. True if the topic is paused or earlier messages are still queued.
   */
  mustWait(topic: string): boolean {
    return this.#queued.has(topic) || this.#flow.isPaused(topic)
  }

  /**
   * Calls `send` when the topic resumes. Waiting calls run in FIFO order.
   *
   * @throws {HearsayError} `ERR_ABORTED` or `ERR_CLOSED`; `send` is then never called.
   */
  wait<T>(topic: string, send: () => T, signal: AbortSignal | undefined, owner?: object): Promise<T> {
    this.#blocked++
    return new Promise((resolve, reject) => {
      const queue = this.#queued.get(topic) ?? []
      const onAbort = (): void => {
        queue.splice(queue.indexOf(queued), 1)
        reject(new HearsayError('ERR_ABORTED', 'publish was aborted while waiting for slow subscribers'))
      }
      const queued: QueuedPublish = {
        owner,
        send: () => {
          signal?.removeEventListener('abort', onAbort)
          resolve(send())
        },
        fail(error) {
          signal?.removeEventListener('abort', onAbort)
          reject(error)
        },
      }
      signal?.addEventListener('abort', onAbort, { once: true })
      queue.push(queued)
      this.#queued.set(topic, queue)
    })
  }

  /** Sends the queued messages of a topic that is no longer paused. */
  #onResumed(topic: string): void {
    const queue = this.#queued.get(topic)
    if (queue === undefined) return
    for (let sent = 0; sent < RESUME_BATCH_SIZE && !this.#flow.isPaused(topic); sent++) queue.shift()?.send()
    if (queue.length === 0) {
      this.#queued.delete(topic)
      this.#onEmpty()
    } else if (!this.#flow.isPaused(topic))
      this.#context.host.schedule(RESUME_INTERVAL_MS, () => this.#onResumed(topic))
  }

  /** Rejects the waiting publishes of a handle. */
  cancel(topic: string, owner: object, error: () => HearsayError): void {
    const queue = this.#queued.get(topic) ?? []
    for (const queued of queue.splice(0))
      if (queued.owner === owner) queued.fail(error())
      else queue.push(queued)
  }

  /** Rejects the waiting publishes. */
  close(): void {
    const waiting = [...this.#queued.values()].flat()
    this.#queued.clear()
    const error = new HearsayError('ERR_CLOSED', 'the node was closed while waiting for slow subscribers')
    for (const queued of waiting) queued.fail(error)
  }
}
