import { copyPayload, HearsayError, listNames } from 'hearsay-common'
import { type ReadyCheck, Waiters } from 'hearsay-common/io'
import type { PeerId } from '../../core/env.ts'
import type { Host } from '../../host/host.ts'
import type { Drain } from '../../node/leave.ts'
import type { MountedProtocol, PluginContext } from '../../node/plugin.ts'
import { memberOf } from '../../plugin-api/context.ts'
import { DrainState } from '../../plugin-api/drain-state.ts'
import { handleContext } from '../../plugin-api/handle.ts'
import { Turn } from '../../plugin-api/turn.ts'
import { type Reputation, reputation } from '../reputation/index.ts'
import { Backpressure } from './backpressure.ts'
import { confirmers } from './confirmer.ts'
import { Dispatcher } from './dispatcher.ts'
import type { BatchEvent as TopicBatchEvent, TopicEvent } from './protocol/events.ts'
import { MAX_PAYLOAD_BYTES, MAX_SUBSCRIPTIONS, TOPIC_TAGS } from './protocol/messages.ts'
import type { RetentionOptions } from './protocol/options.ts'
import { hashTopic, TOPIC_PROTOCOL } from './protocol/protocol.ts'
import type { PublishMode } from './protocol/publisher.ts'
import { Topics } from './protocol/topics.ts'
import type { BroadcastStats, PublishResult, TopicOptions } from './topic-api.ts'
import { MAX_TOPIC_REPORTS, type TopicReport } from './topic-report.ts'
import { type Subscription, Topic, type TopicHost } from './topic.ts'
import { Tracing } from './tracing.ts'
import { type QueueOutput, ValidationQueue } from './validation-queue.ts'

/** The reserved topic name for `node.broadcast()` and for test messages. */
export const BROADCAST_TOPIC = ''
/** How long `sendTestMessage()` waits to learn which members subscribe. */
const DISCOVERY_MS = 1000

/** The maximum number of messages published in one turn of the event loop. */
const PUBLISHES_PER_TURN = 4096

/** How long a node stays subscribed after its last handle has closed, so that reopening a topic costs nothing. */
const LINGER_MS = 5000
/**
 * How long `leave()` waits for `publish()` calls that are blocked by a slow subscriber. After that time, the calls
 * reject.
 */
const BLOCKED_PUBLISH_MS = 1500
/** A report lists at most this many members. */
const MAX_NAMED = 10

/** Connects a node's topic handles to the topic layer. */
export class TopicRegistry implements TopicHost {
  readonly clock: Host
  readonly backpressure: Backpressure
  readonly sharedBuffer: TopicHost['sharedBuffer'] = { bytes: 0 }
  readonly tracing: Tracing
  readonly validationStats = { accepted: 0, rejected: 0, ignored: 0, unvalidated: 0, noQuorum: 0 }
  readonly #confirmers: ReturnType<typeof confirmers.setup>
  readonly #reputation: Reputation
  readonly #context: PluginContext
  readonly #mounted: MountedProtocol<Topics, TopicEvent>
  readonly #layer: Topics
  readonly #turn: Turn
  readonly #dispatchers = new Map<string, Dispatcher>()
  readonly #waiters: Waiters
  /** For each topic, a promise that resolves when the topic's subscribers have caught up. */
  readonly #closedWindows = new Map<string, Promise<void>>()
  readonly #state: DrainState
  #missed = 0

  constructor(context: PluginContext, options: RetentionOptions) {
    const { host, node } = context
    this.#context = context
    this.clock = host
    this.#waiters = new Waiters(host)
    this.#reputation = context.use(reputation()).reputation
    this.#confirmers = context.use(confirmers)
    this.tracing = new Tracing(context)
    const local = { name: node.name, instance: Number.parseInt(node.instance, 16), clock: () => host.elapsed() }
    const isQuarantined = (name: string): boolean => this.#reputation.isQuarantined(name)
    const mounted = context.mount(
      TOPIC_PROTOCOL,
      (env, peers) =>
        new Topics(
          env,
          { ...local, peers, isQuarantined, tracer: this.tracing.tracer, signatures: context.trust },
          options,
        ),
    )
    this.#mounted = mounted
    this.#layer = mounted.layer
    this.#turn = new Turn(host, PUBLISHES_PER_TURN, () => context.run(() => this.#layer.publisher.flush()))
    this.backpressure = new Backpressure(context, () => this.#waiters.notify())
    mounted.on('batch', (event) => this.#onBatch(event))
    mounted.on('gap', ({ type: _type, ...gap }) => this.#dispatchers.get(gap.topic)?.addGap(gap))
    mounted.on('drop', ({ code }) => context.countDrop(code))
    mounted.on('progress', () => this.#waiters.notify())
    mounted.on('member-joined', () => this.#waiters.notify())
    // Ask which publishers have departed whenever this node refutes a suspicion. Other members may have declared this
    // node failed, and stopped sending it that news.
    context.membership.swim.on('self-refuted', () => context.run(() => this.#layer.subscriber.publishers.catchUp()))
    this.#state = new DrainState(context, (drain) => this.#drain(drain))
    context.hook('start', () => void context.joined.then(() => this.#waiters.notify()))
    context.hook('closing', () => {
      this.#turn.end()
      const isKnown = this.#state.isReady || mounted.peers.neighbors.length > 0
      if (isKnown || this.#state.isDraining || !this.#layer.publisher.hasPublished) return
      const message =
        'the published messages are lost, because the node closed before it had joined: call leave() instead'
      context.warn({ code: 'ERR_UNCONFIRMED', message })
    })
    context.hook('close', () => this.#close())
  }

  get isClosed(): boolean {
    return this.#context.node.isClosed
  }

  stats(): BroadcastStats {
    const subscriptions = [...this.#dispatchers.values()].flatMap((dispatcher) => dispatcher.subscriptions)
    return {
      peers: this.#mounted.peers.neighbors.length,
      subscriptions: Math.max(0, this.#dispatchers.size - 1), // without broadcasts
      ...this.#layer.counters,
      retainedBytes: this.#layer.retainedBytes,
      buffered: subscriptions.reduce((sum, subscription) => sum + subscription.waiting(), 0),
      missed: this.#missed,
      blockingSubscribers: this.backpressure.blocking,
      blockedPublishes: this.backpressure.blocked,
    }
  }

  /** Reports this node's use of the topic named `only`. Reports all topics if `only` is `''`. */
  report(only: string): TopicReport[] {
    const { publisher } = this.#layer
    const reports: TopicReport[] = []
    for (const name of only === '' ? new Set([...this.#dispatchers.keys(), ...publisher.topics]) : [only]) {
      const { subscriptions = [], totals = { received: 0, gaps: 0 } } = this.#dispatchers.get(name) ?? {}
      const published = publisher.publishedOn(name)
      if (name === '' || published + subscriptions.length === 0) continue
      const isBlocked = this.backpressure.mustWait(name) || publisher.isCongested(name)
      const buffered = subscriptions.reduce((sum, subscription) => sum + subscription.waiting(), 0)
      const codec = subscriptions
        .map(({ codecName }) => codecName)
        .find((one) => one === 'json' || one === 'structured')
      reports.push({ name, published, isBlocked, subscriptions: subscriptions.length, ...totals, buffered, codec })
      if (reports.length === MAX_TOPIC_REPORTS) break
    }
    return reports
  }

  /** @throws {HearsayError} `ERR_BAD_OPTION` or `ERR_UNSUPPORTED`. */
  open<T>(name: string, options: TopicOptions<T>): Topic<T> {
    if (options.confirm !== undefined && this.#confirmers.open === undefined) {
      const advice =
        'create this node, and those that confirm, with plugins: [crossValidation()] from "hearsay/plugins"'
      throw new HearsayError('ERR_UNSUPPORTED', `the confirm option needs a plugin: ${advice}`)
    }
    return new Topic(this.#context, this, name, options)
  }

  createQueue<T>(topic: string, options: TopicOptions<T>, output: QueueOutput<T>): ValidationQueue<T> | undefined {
    const validates = options.validate !== undefined || options.confirm !== undefined
    // A validating handle must be the topic's only subscriber, because other handles would get the rejected messages.
    if (this.#dispatchers.get(topic)?.subscriptions.some(({ queue }) => validates || queue !== undefined) === true) {
      const message = `a handle that validates "${topic}" must be this node's only subscriber: share it, or close the other`
      throw new HearsayError('ERR_BUSY', message)
    }
    if (!validates) return undefined
    const confirmer = this.#confirmers.open?.(topic, options.confirm)
    return new ValidationQueue(
      {
        context: handleContext(this.#context, 'topic', topic),
        stats: this.validationStats,
        confirmer,
        reputation: this.#reputation,
        countTime: this.#onSlice,
      },
      options,
      output,
    )
  }

  subscribe(subscription: Subscription): void {
    const { name } = subscription
    let dispatcher = this.#dispatchers.get(name)
    if (dispatcher === undefined) {
      if (this.#dispatchers.size >= MAX_SUBSCRIPTIONS) {
        const message = `cannot subscribe to "${name}": the limit is ${MAX_SUBSCRIPTIONS} topics; close those that you no longer need`
        throw new HearsayError('ERR_BUSY', message)
      }
      dispatcher = new Dispatcher(this.clock, this.#onConsumed, this.#onSlice, this.#reputation)
      this.#dispatchers.set(name, dispatcher)
    }
    this.#update(name, dispatcher, [...dispatcher.subscriptions, subscription])
  }

  unsubscribe(subscription: Subscription): void {
    const { name } = subscription
    const dispatcher = this.#dispatchers.get(name) as Dispatcher
    const others = dispatcher.subscriptions.filter((other) => other !== subscription)
    this.#update(name, dispatcher, others)
  }

  publish(
    topic: string,
    payload: Uint8Array,
    mode: PublishMode,
    signal?: AbortSignal,
    owner?: object,
    trace?: string,
  ): Promise<PublishResult> | PublishResult {
    this.#state.assertAccepting('publish')
    if (signal?.aborted === true)
      throw new HearsayError('ERR_ABORTED', 'publish was aborted before the message was sent')
    if (payload.length > MAX_PAYLOAD_BYTES) {
      const advice = 'share the data with node.share() and publish its id, or split it'
      const message = `message of ${payload.length} bytes exceeds the limit of ${MAX_PAYLOAD_BYTES}: ${advice}`
      throw new HearsayError('ERR_TOO_LARGE', message)
    }
    // the window does not cover best-effort messages, nor a large message that is still being sent
    const mustDrain = mode === 'best-effort' || payload.length > 65_536
    if (this.backpressure.mustWait(topic)) {
      const copy = copyPayload(payload)
      const sent = this.backpressure.wait(topic, () => this.#send(topic, copy, mode, trace), signal, owner)
      return sent.then((published) => this.#pace(published, topic, mustDrain, signal))
    }
    const published = this.#send(topic, payload, mode, trace)
    const mustPace = mustDrain || this.#turn.next !== undefined || this.#layer.publisher.isCongested(topic)
    return mustPace ? this.#pace(published, topic, mustDrain, signal) : published
  }

  flush(): void {
    if (this.isClosed) return
    this.#context.run(() => this.#layer.publisher.flush())
    this.#mounted.flush()
  }

  readyCheck(isSubscribed: boolean, minPeers: number): ReadyCheck {
    const { publisher, subscriber } = this.#layer
    const { peers } = this.#mounted
    let unanswered: (() => readonly PeerId[]) | undefined
    return {
      catchUp: async (signal) => {
        await this.#waiters.wait(() => this.#state.isReady && peers.neighbors.length >= minPeers, { signal })
        this.#context.assertOpen()
        unanswered = this.#context.run(() => {
          if (isSubscribed) return subscriber.announcer.survey()
          publisher.discover()
          return () => publisher.unanswered
        })
        await this.#waiters.wait(() => unanswered?.().length === 0, { signal })
      },
      describeWait: () => {
        if (!this.#state.isReady) return 'it is waiting for the node to join a cluster'
        const names = unanswered?.().map((peer) => peers.nameOf(peer) ?? 'an unknown member')
        if (names === undefined) return `it is waiting for ${minPeers} other members`
        return `it is waiting for a response from ${listNames(names, MAX_NAMED)}`
      },
    }
  }

  async sendTestMessage(): Promise<PublishResult> {
    const { publisher } = this.#layer
    this.#state.assertAccepting('sendTestMessage')
    this.#context.run(() => publisher.discover())
    await this.#until(() => !publisher.isDiscovering, undefined, DISCOVERY_MS)
    return this.publish(BROADCAST_TOPIC, new Uint8Array(0), 'best-effort')
  }

  onMissed(topic: string): void {
    this.#missed++
    const totals = this.#dispatchers.get(topic)?.totals
    if (totals !== undefined) totals.gaps++
  }

  #update(name: string, dispatcher: Dispatcher, subscriptions: readonly Subscription[]): void {
    const { subscriber } = this.#layer
    dispatcher.subscriptions = subscriptions
    dispatcher.cancelLinger?.()
    dispatcher.cancelLinger = undefined
    if (this.isClosed) return
    const isCausal = subscriptions.some(({ order }) => order === 'causal')
    if (subscriptions.length > 0) return this.#context.run(() => subscriber.subscribe(name, isCausal))
    dispatcher.cancelLinger = this.clock.schedule(LINGER_MS, () => {
      this.#dispatchers.delete(name)
      this.#context.run(() => subscriber.unsubscribe(name))
    })
  }

  #onBatch(event: TopicBatchEvent): void {
    const { topic, isBestEffort } = event.stream
    const isTest = topic === BROADCAST_TOPIC && isBestEffort === true
    const dispatcher = isTest ? undefined : this.#dispatchers.get(topic)
    if (dispatcher !== undefined) dispatcher.addBatch(event)
    else if (event.isInOrder && event.hops !== 0) this.#onConsumed(event, event.batch.count)
  }

  readonly #onSlice = (publisher: string, ms: number): void => {
    const { membership } = this.#context
    const peer = membership.peerOf(publisher) ?? membership.self
    if (peer !== membership.self) this.#context.countTime(peer, TOPIC_PROTOCOL, TOPIC_TAGS.data, ms)
  }

  readonly #onConsumed = ({ stream, batch }: TopicBatchEvent, count: number): void =>
    this.#context.run(() => this.#layer.subscriber.onConsumed(stream, batch, count))

  #send(topic: string, payload: Uint8Array, mode: PublishMode, trace: string | undefined): PublishResult {
    const { publisher } = this.#layer
    this.#turn.count()
    return this.#context.run(() => {
      const isWanted = this.#dispatchers.get(topic)?.subscriptions.some(({ includesOwn }) => includesOwn) === true
      return publisher.publish(topic, payload, mode, isWanted, trace)
    })
  }

  /**
   * Applies backpressure to a publisher. Waits until the publisher is allowed to send again, and then returns
   * `published`.
   */
  async #pace(
    published: PublishResult,
    topic: string,
    mustDrain: boolean,
    signal?: AbortSignal,
  ): Promise<PublishResult> {
    if (this.#layer.publisher.isCongested(topic)) await this.#windowOpened(topic, signal)
    if (mustDrain) await this.#mounted.drained({ key: hashTopic(topic), signal })
    if (this.#turn.next !== undefined) await this.#turn.next
    return published
  }

  /** Waits until a topic's subscribers have caught up. */
  #windowOpened(topic: string, signal: AbortSignal | undefined): Promise<unknown> {
    const isOpen = (): boolean => !this.#layer.publisher.isCongested(topic)
    const { streamTimeoutMs } = this.#context.settings.swim
    if (signal !== undefined) return this.#until(isOpen, signal, streamTimeoutMs)
    let opened = this.#closedWindows.get(topic)
    if (opened === undefined) {
      opened = this.#until(isOpen, undefined, streamTimeoutMs).then(() => void this.#closedWindows.delete(topic))
      this.#closedWindows.set(topic, opened)
    }
    return opened
  }

  /**
   * Waits for the subscribers to acknowledge this node's messages. Reports the topics that still have unacknowledged
   * messages.
   */
  async #drain({ signal, report }: Drain): Promise<void> {
    const { publisher, subscriber } = this.#layer
    this.#context.run(() => subscriber.publishers.handOff())
    if (!this.backpressure.isEmpty) await this.#until(() => this.backpressure.isEmpty, signal, BLOCKED_PUBLISH_MS)
    this.backpressure.close()
    this.#context.run(() => publisher.flush())
    if (!publisher.hasPublished) return
    await this.#until(() => this.#state.isReady, signal)
    this.#context.run(() => publisher.leave())
    // a member can join between the last confirmation and the end of the `await`
    do await this.#until(() => publisher.isConfirmed, signal)
    while (!publisher.isConfirmed && !signal.aborted && !this.isClosed)
    if (this.#state.isolation !== undefined || this.#membersBehind().size > 0) await this.#state.checkExits()
    const { isolation } = this.#state
    const problems = new Map<string, string>()
    for (const [topic, names] of this.#membersBehind())
      problems.set(topic, `${listNames(names, MAX_NAMED)} did not confirm them, and will get a gap`)
    if (isolation !== undefined) for (const topic of publisher.stranded) problems.set(topic, isolation)
    for (const [name, problem] of problems) {
      const message = `the last ${name === '' ? 'broadcasts' : `messages on topic "${name}"`} may be lost: ${problem}`
      report({ kind: 'topic', name, reason: problem === isolation ? 'no-peer' : 'timeout', isOnDisk: false, message })
    }
  }

  /**
   * Returns, for each topic, the names of the members that might not have received all messages. Excludes members that
   * have left or exited.
   */
  #membersBehind(): Map<string, string[]> {
    const byTopic = new Map<string, string[]>()
    for (const [peer, topics] of this.#layer.publisher.unconfirmed) {
      const member = memberOf(this.#context, peer)
      if (member === undefined || member.status === 'left' || this.#state.exited.has(member.name)) continue
      for (const topic of topics) {
        if (byTopic.get(topic)?.push(member.name) === undefined) byTopic.set(topic, [member.name])
      }
    }
    return byTopic
  }

  /** Closes all handles and settles all pending calls. */
  #close(): void {
    this.tracing.close()
    this.backpressure.close()
    for (const { subscriptions } of this.#dispatchers.values()) for (const each of subscriptions) each.close()
    this.#waiters.notify()
  }

  /** Resolves when a condition holds, the signal is aborted, the timeout expires or the node closes. */
  async #until(isMet: () => boolean, signal: AbortSignal | undefined, timeoutMs?: number): Promise<void> {
    await this.#waiters.wait(() => this.isClosed || isMet(), { signal, timeoutMs }).catch(() => {})
  }
}
