import type { PeerId } from '../core/env.ts'
import type { LayerEvent } from '../core/event.ts'
import { hasFeature } from '../core/features.ts'
import type { MemberView, NeighborEvent } from '../core/ports.ts'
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
  TopicFlowControl,
  Plumtree,
  type PlumtreeOptions,
  type PublicationEvent,
  type PublicationRef,
  BroadcastRepair,
  type RepairEvent,
  type RepairOptions,
  type ResumedEvent,
  type TracedEvent,
  Tracer,
} from '../protocols/dissemination/index.ts'
import { HyParView, type HyParViewOptions, Participants, Rendezvous } from '../protocols/sampling/index.ts'
import { type AggregatedEvent, HybridClock, CrdtReplicator } from '../protocols/state/index.ts'
import { Backpressure } from './backpressure.ts'
import { HearsayError } from './errors.ts'
import { formatMessageId } from './message-id.ts'
import { Gauges } from './gauges.ts'
import { copyPayload } from './copy-payload.ts'
import { Payloads } from './payloads/payloads.ts'
import type { Runtime } from './runtime.ts'
import { Topic, type TopicHost } from './topic.ts'
import { checkTopic } from './topic-options.ts'
import {
  type BroadcastStats,
  type PublishResult,
  type PublishOptions,
  type ReadyOptions,
  type TopicMessage,
  type TopicOptions,
} from './topic-api.ts'
import type { TopicSubscriber } from './topic-subscriber.ts'
import { type MessageTrace, type TraceOptions, Tracing } from './tracing.ts'
import { StoreRegistry, type StoreRegistryHost } from './stores/store-registry.ts'
import { CrdtRegistry } from './values/crdt-registry.ts'

/** The maximum payload size in bytes, chosen so that a message and its headers fit in one TCP packet frame. */
export const PAYLOAD_LIMIT = 61_440
/** The topic behind `node.broadcast()`. User topics cannot have an empty name. */
const BROADCAST_TOPIC = ''

/** A large active view keeps the tree shallow. Each neighbor costs a connection, but few announcements. */
const OVERLAY: Partial<HyParViewOptions> = { activeSize: 24, passiveSize: 48, maxShuffleIntervalMs: 600_000 }
/**
 * The repair layer recovers what the tree misses, so the tree retains little and announces only enough to heal itself.
 */
const TREE: Partial<PlumtreeOptions> = {
  channel: 'connection',
  announces: 'few',
  // not a round number: every node does work this long after a message, and would collide with periodic publishers
  settleMs: 223,
  seenTtlMs: 30_000,
  retentionMs: 5000,
  maxRetainedBytes: 4 * 1024 * 1024,
}

/** Callbacks from the broadcast subsystem to its node. */
export interface BroadcastListener extends StoreRegistryHost {
  onBroadcast(message: TopicMessage): void
}

/**
 * A node's pub/sub subsystem: a HyParView overlay among the members that enable broadcasts, a Plumtree broadcast tree
 * on that overlay, and a repair layer that recovers lost messages.
 */
export class Broadcasts implements TopicHost {
  /** Cluster-wide aggregates. */
  readonly gauges: Gauges
  /** Transfers of data that is too large for a message. */
  readonly payloads: Payloads
  /** CRDTs. */
  readonly values: CrdtRegistry
  /** Replicated key-value stores. */
  readonly stores: StoreRegistry
  readonly #runtime: Runtime
  readonly #listener: BroadcastListener
  readonly #overlay: HyParView
  readonly #tree: Plumtree
  readonly #repair: BroadcastRepair
  readonly #tracing: Tracing
  readonly #backpressure: Backpressure
  readonly #topics = new Map<string, Set<Topic>>()
  readonly #broadcastTopic: Topic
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
    const isEnabled = (member: MemberView): boolean => hasFeature(member, 'broadcasts')
    const participants = stack.add({}, (env) => new Participants(env, { isParticipant: isEnabled }))
    const tracer = stack.add(TRACE_TAGS, (env) => new Tracer(env, participants))
    this.#tracing = new Tracing(runtime, tracer)
    this.gauges = new Gauges(stack, participants, runtime)
    this.#overlay = stack.add(HYPARVIEW_TAGS, (env) => new HyParView(env, OVERLAY, participants))
    this.#tree = stack.add(PLUMTREE_TAGS, (env) => new Plumtree(env, this.#overlay, TREE, tracer, participants))
    this.#repair = stack.add(
      REPAIR_TAGS,
      (env) => new BroadcastRepair(env, name, this.#tree, participants, options, tracer),
    )
    const flow = stack.add(FLOW_TAGS, (env) => new TopicFlowControl(env))
    const peerOf = (member: string): PeerId | undefined =>
      member === name ? runtime.env.self : participants.byName.get(member)
    this.#backpressure = new Backpressure(runtime, flow, peerOf)
    const rendezvous = stack.add(RENDEZVOUS_TAGS, (env) => new Rendezvous(env, name, participants))
    this.payloads = new Payloads(stack, rendezvous, runtime, (warning) => listener.onWarning(warning))
    const clock = new HybridClock(() => runtime.wallClock(), { node: runtime.env.random() })
    const ports = { broadcasts: this.#tree, rendezvous, members: participants }
    const values = stack.add(VALUES_TAGS, (env) => new CrdtReplicator(env, name, clock, ports))
    this.values = new CrdtRegistry(runtime, values, listener)
    this.stores = new StoreRegistry(stack, { rendezvous, members: participants }, runtime, listener)
    this.#broadcastTopic = this.#open(BROADCAST_TOPIC, {})
    this.#broadcastTopic.on('message', (message) => this.#listener.onBroadcast(message))
  }

  stats(): BroadcastStats {
    const { payloads, duplicates, announcements } = this.#tree.counters
    const { delivered, repaired, duplicates: repairDuplicates, lost } = this.#repair.counters
    return {
      neighbors: this.neighbors,
      sent: payloads,
      delivered,
      duplicates: duplicates + repairDuplicates,
      announced: announcements,
      repaired,
      lost,
      retainedBytes: this.#repair.retainedBytes,
      buffered: [...this.#topics.values()].flatMap((open) => [...open]).reduce((sum, { waiting }) => sum + waiting, 0),
      missed: this.#missed,
      blockingSubscribers: this.#backpressure.blocking,
      blockedPublishes: this.#backpressure.blocked,
    }
  }

  /** The number of neighbors in the overlay. */
  get neighbors(): number {
    return this.#overlay.neighbors.length
  }

  /** @throws {HearsayError} `ERR_TOO_LARGE` or `ERR_CLOSED`. */
  broadcast(payload: string | Uint8Array): Promise<PublishResult> {
    return this.#broadcastTopic.publish(payload)
  }

  /** @throws {HearsayError} `ERR_BAD_OPTION`, `ERR_CLOSED` or `ERR_ABORTED`. */
  topic(name: string, options: TopicOptions): Topic {
    checkTopic(name, options)
    this.#assertOpen()
    if (options.signal?.aborted === true)
      throw new HearsayError('ERR_ABORTED', `cannot open topic "${name}": the signal is already aborted`)
    return this.#open(name, options)
  }

  /** @throws {HearsayError} `ERR_BAD_OPTION`, `ERR_ABORTED` or `ERR_CLOSED`. */
  trace(id: string, options: TraceOptions): Promise<MessageTrace> {
    return this.#tracing.trace(id, options, this.#listener.names())
  }

  async publish(
    name: string,
    payload: Uint8Array,
    dependencies: (() => readonly PublicationRef[]) | undefined,
    { signal }: PublishOptions,
  ): Promise<PublishResult> {
    this.#assertOpen()
    if (signal?.aborted === true)
      throw new HearsayError('ERR_ABORTED', 'publish was aborted before the message was sent')
    if (payload.length > PAYLOAD_LIMIT) {
      const advice = 'send a reference to the data, or split it'
      const message = `message of ${payload.length} bytes exceeds the limit of ${PAYLOAD_LIMIT}: ${advice}`
      throw new HearsayError('ERR_TOO_LARGE', message)
    }
    const published = this.#backpressure.mustWait(name)
      ? await this.#sendLater(name, payload, dependencies, signal)
      : this.#send(name, payload, dependencies)
    await this.#runtime.drained()
    return published
  }

  async ready({ minPeers = 1, signal }: ReadyOptions): Promise<void> {
    while (!(this.#repair.isReady && this.neighbors >= minPeers)) {
      if (signal?.aborted === true) throw new HearsayError('ERR_ABORTED', 'waiting for peers was aborted')
      this.#assertOpen()
      await this.#nextChange(signal)
    }
  }

  closeTopic(topic: Topic): void {
    const open = this.#topics.get(topic.name)
    open?.delete(topic)
    if (open?.size === 0) this.#topics.delete(topic.name)
  }

  /** Notifies the neighbors that this node is leaving. */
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

  /** Handles a layer event. Unrelated events are ignored. */
  onEvent(event: LayerEvent): void {
    const layerEvent = event as RepairEvent | NeighborEvent | TracedEvent | ResumedEvent | AggregatedEvent
    if (layerEvent.type === 'publication') this.#onPublication(layerEvent)
    else if (layerEvent.type === 'traced') this.#tracing.onTraced(layerEvent)
    else if (layerEvent.type === 'aggregated') this.gauges.onAggregated(layerEvent)
    else if (layerEvent.type === 'resumed') this.#backpressure.onResumed(layerEvent.topic)
    else if (layerEvent.type === 'publication-gap')
      for (const topic of this.#topics.get(layerEvent.topic) ?? []) topic.receive(layerEvent)
    else if (layerEvent.type === 'repair-ready' || layerEvent.type === 'neighbor') this.#wake()
    else {
      this.payloads.onEvent(layerEvent)
      this.values.onEvent(layerEvent)
      this.stores.onEvent(layerEvent)
    }
  }

  wallClock(): number {
    return this.#runtime.wallClock()
  }

  now(): number {
    return this.#runtime.env.now()
  }

  schedule(delayMs: number, action: () => void): () => void {
    return this.#runtime.schedule(delayMs, action)
  }

  onMissed(): void {
    this.#missed++
  }

  hold(topic: string, subscriber: TopicSubscriber, publisher: string): void {
    this.#backpressure.hold(topic, subscriber, publisher)
  }

  release(topic: string, subscriber: TopicSubscriber): void {
    this.#backpressure.release(topic, subscriber)
  }

  /** Copies the payload, because the caller may modify it while the message is queued. */
  #sendLater(
    name: string,
    payload: Uint8Array,
    dependencies: (() => readonly PublicationRef[]) | undefined,
    signal: AbortSignal | undefined,
  ): Promise<PublishResult> {
    const copy = copyPayload(payload)
    return this.#backpressure.wait(name, () => this.#send(name, copy, dependencies), signal)
  }

  #send(name: string, payload: Uint8Array, dependencies: (() => readonly PublicationRef[]) | undefined): PublishResult {
    const sentTo = this.#tree.eager.size
    const ref = this.#runtime.run(() =>
      dependencies === undefined
        ? this.#repair.publishBestEffort(name, payload)
        : this.#repair.publish(name, payload, dependencies()),
    )
    return { id: formatMessageId(ref), sequence: ref.sequence, sentTo }
  }

  #open(name: string, options: TopicOptions): Topic {
    const { order = 'sender' } = options
    const ordering = order === 'none' ? undefined : new DeliveryOrder(order, this.#repair.begin(name))
    const topic = new Topic(this, name, options, ordering)
    const open = this.#topics.get(name) ?? new Set()
    this.#topics.set(name, open.add(topic))
    return topic
  }

  #onPublication(event: PublicationEvent): void {
    for (const topic of this.#topics.get(event.publication.topic) ?? []) topic.receive(event)
  }

  #assertOpen(): void {
    if (this.#isClosed) throw new HearsayError('ERR_CLOSED', 'the node is closed')
  }

  /** Resolves when the readiness condition may have changed, or the signal is aborted. */
  #nextChange(signal: AbortSignal | undefined): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        signal?.removeEventListener('abort', wake)
        this.#waiting.delete(wake)
        resolve()
      }
      this.#waiting.add(wake)
      signal?.addEventListener('abort', wake, { once: true })
    })
  }

  #wake(): void {
    for (const wake of [...this.#waiting]) wake()
  }
}
