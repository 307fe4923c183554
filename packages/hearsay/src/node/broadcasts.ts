import type { PeerId } from '../core/env.ts'
import type { Event } from '../core/event.ts'
import { hasFeature } from '../core/features.ts'
import type { MemberView, NeighbourEvent } from '../core/ports.ts'
import type { Stack } from '../core/stack.ts'
import {
  FLOW_TAGS,
  HYPARVIEW_TAGS,
  PLUMTREE_TAGS,
  RENDEZVOUS_TAGS,
  REPAIR_TAGS,
  TRACE_TAGS,
  VALUES_TAGS,
} from '../core/tags.ts'
import {
  DeliveryOrder,
  FlowControl,
  Plumtree,
  type PlumtreeOptions,
  type PostEvent,
  type PostRef,
  Repair,
  type RepairEvent,
  type RepairOptions,
  type ResumedEvent,
  type TracedEvent,
  Tracer,
} from '../protocols/dissemination/index.ts'
import { HyParView, type HyParViewOptions, Participants, Rendezvous } from '../protocols/sampling/index.ts'
import { type AggregatedEvent, HybridClock, Values } from '../protocols/state/index.ts'
import { Backpressure } from './backpressure.ts'
import { HearsayError } from './errors.ts'
import { idOf } from './message-id.ts'
import { Gauges } from './gauges.ts'
import { ownBytes } from './own-bytes.ts'
import { Payloads } from './payloads/payloads.ts'
import type { Runtime } from './runtime.ts'
import { Topic, type TopicHost } from './topic.ts'
import { checkTopic } from './topic-options.ts'
import {
  type BroadcastStats,
  type Published,
  type PublishOptions,
  type ReadyOptions,
  type TopicMessage,
  type TopicOptions,
} from './topic-api.ts'
import type { TopicReader } from './topic-reader.ts'
import { type MessageTrace, type TraceOptions, Tracing } from './tracing.ts'
import { ReplicatedStores, type StoresListener } from './stores/replicated-stores.ts'
import { ReplicatedValues } from './values/replicated-values.ts'

/** Bytes of one message: with all that is added to it, it fits into one packet of a link. */
export const PAYLOAD_LIMIT = 61_440
/** The topic of broadcasts has no name that a user could give. */
const EVERYBODY = ''

/** Neighbours enough for a tree of few levels: each costs a connection, and of announcements there are few. */
const OVERLAY: Partial<HyParViewOptions> = { activeSize: 24, passiveSize: 48, restIntervalMs: 600_000 }
/** What the tree misses is repaired, so it keeps little, and announces only what mends it. */
const TREE: Partial<PlumtreeOptions> = {
  channel: 'link',
  announces: 'few',
  // every node has work to do so long after a message; programs publish at round intervals, and would meet it each time
  settleMs: 223,
  rememberMs: 30_000,
  keepMs: 5000,
  maxKeptBytes: 4 * 1024 * 1024,
}

/** What broadcasts tell their node. */
export interface BroadcastListener extends StoresListener {
  onBroadcast(message: TopicMessage): void
}

/**
 * Broadcasts and topics of a node: an overlay (HyParView) among the members that take part, a tree on it (Plumtree), and
 * repair of what the tree misses.
 */
export class Broadcasts implements TopicHost {
  /** What all have together of what each has. */
  readonly gauges: Gauges
  /** What is too large for a message. */
  readonly payloads: Payloads
  /** What every node may change. */
  readonly values: ReplicatedValues
  /** Maps that every node may change, and that outlive it. */
  readonly stores: ReplicatedStores
  readonly #runtime: Runtime
  readonly #listener: BroadcastListener
  readonly #overlay: HyParView
  readonly #tree: Plumtree
  readonly #repair: Repair
  readonly #tracing: Tracing
  readonly #backpressure: Backpressure
  readonly #topics = new Map<string, Set<Topic>>()
  readonly #everybody: Topic
  readonly #waiting = new Set<() => void>()
  #missed = 0
  #isClosed = false

  constructor(
    stack: Stack,
    name: string,
    runtime: Runtime,
    options: Partial<RepairOptions>,
    listener: BroadcastListener,
  ) {
    this.#runtime = runtime
    this.#listener = listener
    const takesPart = (member: MemberView): boolean => hasFeature(member, 'broadcasts')
    const participants = stack.add({}, (env) => new Participants(env, { takesPart }))
    const tracer = stack.add(TRACE_TAGS, (env) => new Tracer(env, participants))
    this.#tracing = new Tracing(runtime, tracer)
    this.gauges = new Gauges(stack, participants, runtime)
    this.#overlay = stack.add(HYPARVIEW_TAGS, (env) => new HyParView(env, OVERLAY, participants))
    this.#tree = stack.add(PLUMTREE_TAGS, (env) => new Plumtree(env, this.#overlay, TREE, tracer, participants))
    this.#repair = stack.add(REPAIR_TAGS, (env) => new Repair(env, name, this.#tree, participants, options, tracer))
    const flow = stack.add(FLOW_TAGS, (env) => new FlowControl(env))
    const peerOf = (member: string): PeerId | undefined =>
      member === name ? runtime.env.self : participants.byName.get(member)
    this.#backpressure = new Backpressure(runtime, flow, peerOf)
    const meetings = stack.add(RENDEZVOUS_TAGS, (env) => new Rendezvous(env, name, participants))
    this.payloads = new Payloads(stack, meetings, runtime, (warning) => listener.onWarning(warning))
    const clock = new HybridClock(() => runtime.wallClock(), { node: runtime.env.random() })
    const ports = { broadcasts: this.#tree, meetings, members: participants }
    const values = stack.add(VALUES_TAGS, (env) => new Values(env, name, clock, ports))
    this.values = new ReplicatedValues(runtime, values, listener)
    this.stores = new ReplicatedStores(stack, { meetings, members: participants }, runtime, listener)
    this.#everybody = this.#open(EVERYBODY, {})
    this.#everybody.on('message', (message) => this.#listener.onBroadcast(message))
  }

  stats(): BroadcastStats {
    const { payloads, duplicates, announcements } = this.#tree.counters
    const { delivered, repaired, duplicates: again, lost } = this.#repair.counters
    return {
      neighbours: this.neighbours,
      sent: payloads,
      delivered,
      duplicates: duplicates + again,
      announced: announcements,
      repaired,
      lost,
      keptBytes: this.#repair.keptBytes,
      waiting: [...this.#topics.values()].flatMap((open) => [...open]).reduce((sum, { waiting }) => sum + waiting, 0),
      missed: this.#missed,
      blocking: this.#backpressure.blocking,
      blocked: this.#backpressure.blocked,
    }
  }

  /** Neighbours in the overlay. */
  get neighbours(): number {
    return this.#overlay.neighbours.length
  }

  /** @throws HearsayError ERR_TOO_LARGE, ERR_CLOSED */
  broadcast(payload: string | Uint8Array): Promise<Published> {
    return this.#everybody.publish(payload)
  }

  /** @throws HearsayError ERR_BAD_OPTION, ERR_CLOSED, ERR_ABORTED */
  topic(name: string, options: TopicOptions): Topic {
    checkTopic(name, options)
    this.#assertOpen()
    if (options.signal?.aborted === true) throw new HearsayError('ERR_ABORTED', `topic "${name}" was aborted already`)
    return this.#open(name, options)
  }

  /** @throws HearsayError ERR_BAD_OPTION, ERR_ABORTED, ERR_CLOSED */
  trace(id: string, options: TraceOptions): Promise<MessageTrace> {
    return this.#tracing.trace(id, options, this.#listener.names())
  }

  async publish(
    name: string,
    payload: Uint8Array,
    after: (() => readonly PostRef[]) | undefined,
    { signal }: PublishOptions,
  ): Promise<Published> {
    this.#assertOpen()
    if (signal?.aborted === true) throw new HearsayError('ERR_ABORTED', 'it was aborted before it was published')
    if (payload.length > PAYLOAD_LIMIT) {
      const advice = 'send a reference to the data, or its parts'
      const message = `a message of ${payload.length} bytes is over the limit of ${PAYLOAD_LIMIT}: ${advice}`
      throw new HearsayError('ERR_TOO_LARGE', message)
    }
    const published = this.#backpressure.mustWait(name)
      ? await this.#sendLater(name, payload, after, signal)
      : this.#send(name, payload, after)
    await this.#runtime.drained()
    return published
  }

  async ready({ minPeers = 1, signal }: ReadyOptions): Promise<void> {
    while (!(this.#repair.isReady && this.neighbours >= minPeers)) {
      if (signal?.aborted === true) throw new HearsayError('ERR_ABORTED', 'waiting for peers was aborted')
      this.#assertOpen()
      await this.#change(signal)
    }
  }

  closeTopic(topic: Topic): void {
    const open = this.#topics.get(topic.name)
    open?.delete(topic)
    if (open?.size === 0) this.#topics.delete(topic.name)
  }

  /** Tells the neighbours that this node goes. */
  leave(): void {
    this.values.close()
    this.payloads.leave()
    this.#overlay.leave()
  }

  async close(): Promise<void> {
    this.#isClosed = true
    this.gauges.close()
    this.#tracing.close()
    this.#backpressure.close()
    this.values.close()
    for (const open of [...this.#topics.values()]) for (const topic of [...open]) topic.close()
    this.#wake()
    await Promise.all([this.payloads.close(), this.stores.close()])
  }

  /** A fact from the stack: what concerns broadcasts is dealt with. */
  onEvent(event: Event): void {
    const fact = event as RepairEvent | NeighbourEvent | TracedEvent | ResumedEvent | AggregatedEvent
    if (fact.type === 'post') this.#onPost(fact)
    else if (fact.type === 'traced') this.#tracing.onTraced(fact)
    else if (fact.type === 'aggregated') this.gauges.onAggregated(fact)
    else if (fact.type === 'resumed') this.#backpressure.onResumed(fact.topic)
    else if (fact.type === 'post-gap') for (const topic of this.#topics.get(fact.topic) ?? []) topic.take(fact)
    else if (fact.type === 'repair-ready' || fact.type === 'neighbour') this.#wake()
    else {
      this.payloads.onEvent(fact)
      this.values.onEvent(fact)
      this.stores.onEvent(fact)
    }
  }

  wallClock(): number {
    return this.#runtime.wallClock()
  }

  now(): number {
    return this.#runtime.env.now()
  }

  later(delayMs: number, action: () => void): () => void {
    return this.#runtime.later(delayMs, action)
  }

  onMissed(): void {
    this.#missed++
  }

  hold(topic: string, reader: TopicReader, author: string): void {
    this.#backpressure.hold(topic, reader, author)
  }

  release(topic: string, reader: TopicReader): void {
    this.#backpressure.release(topic, reader)
  }

  /** The payload is copied: its owner may write to it while it waits. */
  #sendLater(
    name: string,
    payload: Uint8Array,
    after: (() => readonly PostRef[]) | undefined,
    signal: AbortSignal | undefined,
  ): Promise<Published> {
    const copy = ownBytes(payload)
    return this.#backpressure.wait(name, () => this.#send(name, copy, after), signal)
  }

  #send(name: string, payload: Uint8Array, after: (() => readonly PostRef[]) | undefined): Published {
    const sentTo = this.#tree.eager.size
    const ref = this.#runtime.run(() =>
      after === undefined ? this.#repair.publishLoose(name, payload) : this.#repair.publish(name, payload, after()),
    )
    return { id: idOf(ref), sequence: ref.sequence, sentTo }
  }

  #open(name: string, options: TopicOptions): Topic {
    const { order = 'sender' } = options
    const held = order === 'none' ? undefined : new DeliveryOrder(order, this.#repair.begin(name))
    const topic = new Topic(this, name, options, held)
    const open = this.#topics.get(name) ?? new Set()
    this.#topics.set(name, open.add(topic))
    return topic
  }

  #onPost(event: PostEvent): void {
    for (const topic of this.#topics.get(event.post.topic) ?? []) topic.take(event)
  }

  #assertOpen(): void {
    if (this.#isClosed) throw new HearsayError('ERR_CLOSED', 'the node is closed')
  }

  /** Resolves when something has changed that may have been waited for. */
  #change(signal: AbortSignal | undefined): Promise<void> {
    return new Promise((resolve) => {
      const go = (): void => {
        signal?.removeEventListener('abort', go)
        this.#waiting.delete(go)
        resolve()
      }
      this.#waiting.add(go)
      signal?.addEventListener('abort', go, { once: true })
    })
  }

  #wake(): void {
    for (const go of [...this.#waiting]) go()
  }
}
