import { HearsayError } from '../../base/errors.ts'
import type { Host } from '../../host/host.ts'
import { copyPayload } from '../shared/payload.ts'
import type { MountedProtocol, PluginContext } from '../../node/plugin.ts'
import {
  BroadcastRepair,
  DeliveryOrder,
  PLUMTREE_PROTOCOL,
  PLUMTREE_TAGS,
  type PublicationRef,
  REPAIR_PROTOCOL,
  REPAIR_TAGS,
  type RepairOptions,
} from '../../protocols/dissemination/index.ts'
import { hashTopicOf } from '../../protocols/dissemination/repair/publication.ts'
import { mountTree, type OverlayTree, type TreeEvent } from '../overlay/tree.ts'
import { Backpressure, TurnBudget } from './backpressure.ts'
import { formatMessageId } from './message-id.ts'
import { Topic, type TopicHost } from './topic.ts'
import type { BroadcastStats, PublishOptions, PublishResult, ReadyOptions, TopicOptions } from './topic-api.ts'
import { Tracing } from './tracing.ts'

/** The maximum payload size in bytes, chosen so that a message and its headers fit in one record on a connection. */
export const PAYLOAD_LIMIT = 61_440

/** Each topic has its own send queue on every hop, so that a busy topic does not delay the others. */
const TOPIC_TREE: typeof PLUMTREE_PROTOCOL = {
  ...PLUMTREE_PROTOCOL,
  queueKey: (message) => (message.tag === PLUMTREE_TAGS.gossip ? hashTopicOf(message.payload) : 0),
}
/** A retransmission uses the queue of its first publication. Most contain only one topic. */
const TOPIC_REPAIR: typeof REPAIR_PROTOCOL = {
  ...REPAIR_PROTOCOL,
  queueKey(message) {
    const first = message.tag === REPAIR_TAGS.publications ? message.publications[0] : undefined
    return first === undefined ? 0 : hashTopicOf(first)
  },
}

/** A node's open topics, and the layers that carry them: a Plumtree broadcast tree, and repair for lost messages. */
export class TopicRegistry implements TopicHost {
  readonly clock: Host
  readonly backpressure: Backpressure
  readonly tracing: Tracing
  readonly #context: PluginContext
  readonly #tree: MountedProtocol<OverlayTree, TreeEvent>
  readonly #repair: BroadcastRepair
  readonly #turn: TurnBudget
  readonly #topics = new Map<string, Set<Topic>>()
  /** Wakes the pending calls of `ready`. */
  readonly #waiting = new Set<() => void>()
  #missed = 0

  constructor(context: PluginContext, options: RepairOptions) {
    this.#context = context
    this.clock = context.host
    this.#turn = new TurnBudget(context.host)
    this.tracing = new Tracing(context)
    const { tracer } = this.tracing
    const tree = mountTree(context, TOPIC_TREE, {}, tracer)
    const repair = context.mount(
      TOPIC_REPAIR,
      (env, peers) => new BroadcastRepair(env, context.settings.name, tree.layer, peers, options, tracer),
      { listensTo: [tree] },
    )
    this.#tree = tree
    this.#repair = repair.layer
    this.backpressure = new Backpressure(context)
    tree.on('neighbor', () => this.#wake())
    repair.on('repair-ready', () => this.#wake())
    repair.on('publication', (event) => {
      for (const topic of this.#topics.get(event.publication.topic) ?? []) topic.receive(event)
    })
    repair.on('publication-gap', (event) => {
      for (const topic of this.#topics.get(event.topic) ?? []) topic.receive(event)
    })
  }

  stats(): BroadcastStats {
    const { payloads, duplicates, announcements } = this.#tree.layer.counters
    const { delivered, repaired, duplicates: repairDuplicates, lost } = this.#repair.counters
    return {
      neighbors: this.#tree.layer.neighborCount,
      sent: payloads,
      delivered,
      duplicates: duplicates + repairDuplicates,
      announced: announcements,
      repaired,
      lost,
      retainedBytes: this.#repair.retainedBytes,
      buffered: this.#all().reduce((sum, { waiting }) => sum + waiting, 0),
      missed: this.#missed,
      blockingSubscribers: this.backpressure.blocking,
      blockedPublishes: this.backpressure.blocked,
    }
  }

  /** @throws {HearsayError} `ERR_ABORTED`. */
  open(name: string, options: TopicOptions): Topic {
    const { order = 'sender', signal } = options
    if (signal?.aborted === true)
      throw new HearsayError('ERR_ABORTED', `cannot open topic "${name}": the signal is already aborted`)
    const ordering = order === 'none' ? undefined : new DeliveryOrder(order, this.#repair.begin(name))
    const topic = new Topic(this, name, options, ordering)
    const open = this.#topics.get(name) ?? new Set()
    this.#topics.set(name, open.add(topic))
    return topic
  }

  async publish(
    topic: Topic,
    payload: Uint8Array,
    dependencies: (() => readonly PublicationRef[]) | undefined,
    { signal }: PublishOptions,
  ): Promise<PublishResult> {
    const { name, isClosed, queueKey } = topic
    this.#context.assertOpen()
    if (isClosed) throw new HearsayError('ERR_CLOSED', `topic "${name}" is closed: open it again with node.topic()`)
    if (signal?.aborted === true)
      throw new HearsayError('ERR_ABORTED', 'publish was aborted before the message was sent')
    if (payload.length > PAYLOAD_LIMIT) {
      const advice = 'send a reference to the data, or split it'
      const message = `message of ${payload.length} bytes exceeds the limit of ${PAYLOAD_LIMIT}: ${advice}`
      throw new HearsayError('ERR_TOO_LARGE', message)
    }
    const published = this.backpressure.mustWait(name)
      ? await this.#sendLater(name, payload, dependencies, signal)
      : this.#send(name, payload, dependencies)
    await this.#tree.drained({ key: queueKey, signal })
    const nextTurn = this.#turn.spend()
    if (nextTurn !== undefined) await nextTurn
    return published
  }

  async ready({ minPeers = 1, signal }: ReadyOptions): Promise<void> {
    while (!(this.#repair.isReady && this.#tree.layer.neighborCount >= minPeers)) {
      if (signal?.aborted === true) throw new HearsayError('ERR_ABORTED', 'waiting for peers was aborted')
      this.#context.assertOpen()
      await this.#nextChange(signal)
    }
  }

  closeTopic(topic: Topic): void {
    const open = this.#topics.get(topic.name)
    open?.delete(topic)
    if (open?.size === 0) this.#topics.delete(topic.name)
  }

  onBacklog({ name }: Topic): void {
    const open = [...(this.#topics.get(name) ?? [])]
    this.#repair.setPaused(
      name,
      open.some(({ hasBacklog }) => hasBacklog),
    )
  }

  onMissed(): void {
    this.#missed++
  }

  /** Closes all topics and settles all pending calls. */
  close(): void {
    this.tracing.close()
    this.backpressure.close()
    this.#turn.reset()
    for (const topic of this.#all()) topic.close()
    this.#wake()
  }

  #all(): Topic[] {
    return [...this.#topics.values()].flatMap((open) => [...open])
  }

  /** Copies the payload, because the caller may modify it while the message is queued. */
  #sendLater(
    name: string,
    payload: Uint8Array,
    dependencies: (() => readonly PublicationRef[]) | undefined,
    signal: AbortSignal | undefined,
  ): Promise<PublishResult> {
    const copy = copyPayload(payload)
    return this.backpressure.wait(name, () => this.#send(name, copy, dependencies), signal)
  }

  #send(name: string, payload: Uint8Array, dependencies: (() => readonly PublicationRef[]) | undefined): PublishResult {
    const sentTo = this.#tree.layer.eager.size
    const ref = this.#context.run(() =>
      dependencies === undefined
        ? this.#repair.publishBestEffort(name, payload)
        : this.#repair.publish(name, payload, dependencies()),
    )
    return { id: formatMessageId(ref), sequence: ref.sequence, sentTo }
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
