import { HearsayError } from '../../base/errors.ts'
import type { Peers } from '../../core/ports.ts'
import type { Host } from '../../host/host.ts'
import type { PluginContext } from '../../node/plugin.ts'
import { FLOW_PROTOCOL, TopicFlowControl } from '../../protocols/dissemination/index.ts'
import type { TopicSubscriber } from './topic-subscriber.ts'

/** A publish that is waiting for slow subscribers. */
interface QueuedPublish {
  send(): void
  fail(error: HearsayError): void
}

/** After a pause, queued messages are sent in batches so that subscribers can request the next pause in time. */
const RESUME_BATCH_SIZE = 64
const RESUME_INTERVAL_MS = 10

/**
 * Applies backpressure in both directions: pauses publishers for slow local subscribers, and queues local messages for
 * slow remote subscribers.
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

  /** @param onEmpty - Called when a topic's last waiting publish has been sent. */
  constructor(context: PluginContext, onEmpty: () => void) {
    this.#context = context
    this.#onEmpty = onEmpty
    const flow = context.mount(FLOW_PROTOCOL, (env) => new TopicFlowControl(env))
    flow.on('resumed', ({ topic }) => this.#onResumed(topic))
    this.#flow = flow.layer
    this.#peers = flow.peers
  }

  /** The number of local subscribers that are currently blocking publishers. */
  get blocking(): number {
    return [...this.#slow.values()].reduce((sum, subscribers) => sum + subscribers.size, 0)
  }

  /** Whether no publish is waiting. */
  get isEmpty(): boolean {
    return this.#queued.size === 0
  }

  /** The total number of publishes that had to wait. */
  get blocked(): number {
    return this.#blocked
  }

  /** Pauses a publisher on a topic until the subscriber is released. */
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
   * Returns whether a new message must {@link wait}, because the topic is paused or earlier messages are still queued.
   */
  mustWait(topic: string): boolean {
    return this.#queued.has(topic) || this.#flow.isPaused(topic)
  }

  /**
   * Queues `send` until the topic resumes, in FIFO order.
   *
   * @throws {HearsayError} `ERR_ABORTED` or `ERR_CLOSED`; `send` is then never called.
   */
  wait<T>(topic: string, send: () => T, signal: AbortSignal | undefined): Promise<T> {
    this.#blocked++
    return new Promise((resolve, reject) => {
      const queue = this.#queued.get(topic) ?? []
      const onAbort = (): void => {
        queue.splice(queue.indexOf(queued), 1)
        reject(new HearsayError('ERR_ABORTED', 'publish was aborted while waiting for slow subscribers'))
      }
      const queued: QueuedPublish = {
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

  /** Rejects the waiting publishes. */
  close(): void {
    const waiting = [...this.#queued.values()].flat()
    this.#queued.clear()
    const error = new HearsayError('ERR_CLOSED', 'the node was closed while waiting for slow subscribers')
    for (const queued of waiting) queued.fail(error)
  }
}

/** How long a loop of awaited publishes may run before it lets the event loop handle I/O and timers. */
const TURN_MS = 5
/** The same limit as a count, because virtual time does not advance during the loop. */
const PUBLISHES_PER_TURN = 4096

/** Tracks the publishes in one turn of the event loop, so that they can be batched, and cannot starve other work. */
export class Turn {
  readonly #host: Host
  readonly #flush: () => void
  #nextTurn: Promise<void> | undefined
  #resolve: (() => void) | undefined
  #startedAt = 0
  #publishes = 0

  /** @param flush - Sends the batches: after a turn's first callback that publishes, for latency, and when the turn ends. */
  constructor(host: Host, flush: () => void) {
    this.#host = host
    this.#flush = flush
  }

  /** A promise for the next turn, if this turn's budget is used up. */
  get next(): Promise<void> | undefined {
    return this.#nextTurn
  }

  /** Counts a publish. */
  count(): void {
    if (this.#publishes++ === 0) {
      this.#startedAt = this.#host.elapsed()
      this.#host.afterCallback(this.#flush)
      this.#host.defer(() => this.end())
    } else if (this.#publishes >= PUBLISHES_PER_TURN || this.#host.elapsed() - this.#startedAt >= TURN_MS)
      this.#nextTurn ??= new Promise((resolve) => (this.#resolve = resolve))
  }

  /** Ends the turn, and resumes the publishers that wait for the next one. */
  end(): void {
    this.#resolve?.()
    this.#nextTurn = this.#resolve = undefined
    this.#publishes = 0
    this.#flush()
  }
}
