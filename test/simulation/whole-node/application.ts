import { randomInt } from 'hearsay-common'
import type { TopicMessage } from '../../../packages/hearsay/src/index.ts'
import { CatalogApplication } from './catalog.ts'
import {
  BROADCASTS,
  type History,
  type MemberEvent,
  type Process,
  type Published,
  type SeenMember,
  type Subscription,
  type Track,
} from './history.ts'
import { MailboxApplication } from './mailbox.ts'
import { pick, uses } from './plan.ts'
import { ShardingApplication } from './sharding/application.ts'
import { StateApplication } from './state/application.ts'
import type { DataNetwork, DataNode } from '../../support/data-node.ts'

/** The topics, each named after its order. */
export const TOPICS = ['sender', 'causal', 'none'] as const
type TopicName = (typeof TOPICS)[number]
/** The topic of slow subscribers. */
export const JOBS = 'jobs'

const MEMBER_EVENTS = ['join', 'leave', 'fail', 'update', 'reap'] as const
const SLOW_LIMIT = 4
const SLOW_READ_MS = 200

/** A payload is an index into the history, and padding. */
const payloadOf = (id: number, bytes: number): string => String(id).padEnd(bytes)
const idOf = (payload: Uint8Array): number => Number(Buffer.from(payload).toString())

/** The application on one node. It uses only the public API, and records what it does and sees. */
export class Application {
  readonly node: DataNode
  readonly process: Process
  readonly state: StateApplication
  readonly sharding: ShardingApplication
  readonly catalog: CatalogApplication
  readonly mailbox: MailboxApplication
  isPaused = false
  readonly #net: DataNetwork
  readonly #history: History
  readonly #subscriptions = new Map<string, Subscription>()
  readonly #publishers = new Map<string, ReturnType<DataNode['topic']>>()
  /** The latest incarnation of each live member, by name. */
  readonly #incarnations = new Map<string, number>()

  constructor(net: DataNetwork, history: History, node: DataNode, seeds: readonly Process[], predecessor?: Process) {
    this.#net = net
    this.#history = history
    this.node = node
    const { name, instance, address } = node
    const process: Process = {
      name,
      instance,
      address,
      machine: net.indexOf(node),
      seeds,
      firstSeeds: seeds,
      warnings: [],
      diskFaults: [],
      drainedAt: net.now,
      startedAt: net.now,
      predecessor,
      memberEvents: [],
      userEvents: [],
      queries: [],
      registered: new Map(),
      watched: [],
      holdings: new Map(),
      mayQuarantine: false,
      load: history.processes.length + 1,
      syncedAt: undefined,
      version: 0,
      settledAt: undefined,
      end: undefined,
      leave: undefined,
      view: undefined,
    }
    this.process = process
    history.processes.push(process)
    history.timeline.start(process)
    const track: Track = (call, action) => this.#call(call, action)
    this.state = new StateApplication(net, history, node, process, track)
    this.sharding = new ShardingApplication(net, history, node, process, track)
    this.mailbox = new MailboxApplication(net, history, process, track)
    this.catalog = new CatalogApplication(net, node, process)
    this.catalog.run().catch((error: unknown) => this.#onError('watch', error))
    for (const type of MEMBER_EVENTS) node.on(type, (member) => this.#onMemberEvent({ type, member, at: net.now }))
    node.on('quarantine', (member) => history.blames.push(`${name} quarantined ${JSON.stringify(member)}`))
    node.on('warning', ({ code, message, peer }) => {
      if ((process.end?.how ?? 'leave') === 'leave') process.warnings.push({ code, message, peer, at: net.now })
    })
    node.on('event', ({ payload }) => process.userEvents.push({ id: idOf(payload), at: net.now }))
    node.on('query', (query) => {
      process.queries.push({ id: idOf(query.payload), at: net.now })
      if (query.remainingMs > 0 && !node.isClosed) this.#call('respond', () => query.respond('ok'))
    })
    const broadcasts = this.#addSubscription(BROADCASTS, 'sender')
    node.on('broadcast', (message) => this.#onMessage(broadcasts, message))
    node.on('broadcast-gap', (gap) => broadcasts.received.push({ gap, at: net.now }))
    this.#call('ready', () => node.ready({ timeoutMs: Infinity }))
  }

  /** Subscribes to a topic, unless it has already. */
  subscribe(name: TopicName): void {
    if (this.#subscriptions.has(name)) return
    const subscription = this.#addSubscription(name, name)
    const topic = this.node.topic(name, { order: name })
    topic.on('message', (message) => this.#onMessage(subscription, message))
    topic.on('gap', (gap) => subscription.received.push({ gap, at: this.#net.now }))
  }

  /** Subscribes to {@link JOBS} with a small buffer, and reads five messages a second. */
  subscribeSlowly(overflow: 'drop' | 'block'): void {
    if (this.#subscriptions.has(JOBS)) return
    const subscription = this.#addSubscription(JOBS, 'sender', overflow)
    const topic = this.node.topic(JOBS, { overflow, limit: SLOW_LIMIT })
    topic.on('gap', (gap) => subscription.received.push({ gap, at: this.#net.now }))
    const read = async (): Promise<void> => {
      for await (const message of topic) {
        this.#onMessage(subscription, message)
        await this.#net.sleep(SLOW_READ_MS)
      }
    }
    read().catch((error: unknown) => this.#onError('iterator', error))
  }

  /** Publishes a message. The promise resolves when `publish()` has settled. */
  publish(topic: string, bytes = 0): Promise<void> {
    const { published } = this.#history
    const message: Published = {
      id: published.length,
      process: this.process,
      topic,
      at: this.#net.now,
      seen: this.#subscriptions.get(topic)?.received.length ?? 0,
      resolvedAt: undefined,
      sequence: undefined,
    }
    published.push(message)
    const payload = payloadOf(message.id, bytes)
    return this.#track('publish', async () => {
      const result = await (topic === BROADCASTS
        ? this.node.broadcast(payload)
        : this.#publisher(topic).publish(payload))
      message.sequence = result.sequence
      message.resolvedAt = this.#net.now
    })
  }

  /** Does one random thing with each group of features. */
  act(random: () => number): void {
    const { plan } = this.#history
    if (uses(plan, 'messages')) this.#communicate(random)
    if (uses(plan, 'all state')) this.state.act(random)
    this.sharding.act(random)
    if (uses(plan, 'mailbox') && randomInt(random, 3) === 0) this.mailbox.act(random)
  }

  #communicate(random: () => number): void {
    const roll = randomInt(random, 100)
    if (roll < 55) void this.publish(pick([...TOPICS, 'causal', BROADCASTS], random), pick([0, 0, 200, 3000], random))
    else if (roll < 65) this.#sendEvent(pick([0, 450], random))
    else if (roll < 70) this.#query(randomInt(random, 3) === 0 ? pick(this.node.members(), random).name : undefined)
    else if (roll < 73) this.#call('setTags', () => this.node.setTags({ version: String(++this.process.version) }))
    else if (roll < 82) this.#call('register', () => this.catalog.act(random))
    else this.state.act(random)
  }

  /** Leaves gracefully. The promise resolves when `leave()` has settled. */
  leave(): Promise<void> {
    const { node, process } = this
    process.end = { how: 'leave', at: this.#net.now }
    this.#history.timeline.update()
    const readyPeers = this.#history.live.filter((peer) => {
      const member = node.member(peer.name)
      const isSeed = process.syncedAt === undefined && process.seeds.includes(peer)
      return (
        peer.syncedAt !== undefined && (isSeed || (member?.instance === peer.instance && member.status === 'alive'))
      )
    })
    return this.#track('leave', async () => {
      this.catalog.beforeLeave()
      const { unconfirmed } = await this.sharding.leave()
      if (process.end?.how !== 'leave') return
      process.leave = { at: this.#net.now, unconfirmed, readyPeers }
      for (const { name } of unconfirmed) this.#history.ledger.excuseUnshared(name)
    })
  }

  /** Records the node's current member list and replicas. */
  inspect(): void {
    const { isClosed } = this.node
    this.poll()
    this.process.view = {
      isClosed,
      at: this.#net.now,
      findings: isClosed ? [] : this.node.findings(),
      mail: isClosed ? undefined : this.mailbox.inspect(),
      members: this.node.members(),
      state: isClosed ? undefined : this.state.inspect(),
      sharding: isClosed ? undefined : this.sharding.inspect(),
    }
  }

  /** Looks at the state of the membership protocol, which changes without events. */
  poll(): void {
    const { node } = this
    if (node.isClosed) return
    const { queues, liveMembers } = node.stats()
    if (queues.members === 0 || liveMembers === 1) this.process.drainedAt = this.#net.now
    for (const member of node.members()) this.#onIncarnation(member)
  }

  #onIncarnation({ name, status, incarnation }: SeenMember): void {
    const before = this.#incarnations.get(name) ?? 0
    if (incarnation < before)
      this.#history.regressions.push(`${this.node.name} lowered that of ${name} from ${before} to ${incarnation}`)
    if (status === 'failed' || status === 'left') this.#incarnations.delete(name)
    else this.#incarnations.set(name, incarnation)
  }

  #onMemberEvent(event: MemberEvent): void {
    const { process } = this
    process.memberEvents.push(event)
    this.#onIncarnation(event.member)
    this.#history.timeline.onMemberEvent(process, event)
  }

  #publisher(name: string): ReturnType<DataNode['topic']> {
    const topic = this.#publishers.get(name) ?? this.node.topic(name, name === 'causal' ? { order: name } : {})
    this.#publishers.set(name, topic)
    return topic
  }

  #addSubscription(topic: string, order: Subscription['order'], overflow?: 'drop' | 'block'): Subscription {
    const firstId = this.#history.published.length
    const subscription = { process: this.process, topic, order, overflow, at: this.#net.now, firstId, received: [] }
    this.#subscriptions.set(topic, subscription)
    this.#history.subscriptions.push(subscription)
    return subscription
  }

  #onMessage({ topic, received }: Subscription, { payload, from, sequence }: TopicMessage): void {
    const message = this.#history.published[idOf(payload)]
    if (message?.topic !== topic || message.process.name !== from || (message.sequence ?? sequence) !== sequence) {
      return this.#onError(
        'delivery',
        `no node published message ${sequence} of ${from} on "${topic}" with its payload`,
      )
    }
    message.sequence = sequence
    received.push({ message, at: this.#net.now })
  }

  #sendEvent(bytes: number): void {
    const { userEvents } = this.#history
    this.#call('sendEvent', () => {
      const { ltime } = this.node.sendEvent('deploy', payloadOf(userEvents.length, bytes))
      userEvents.push({ ltime, at: this.#net.now })
    })
  }

  #query(only: string | undefined): void {
    const responders: string[] = []
    const id = this.#history.queries.push({ only, responders }) - 1
    this.#call('query', async () => {
      const query = this.node.query('status', payloadOf(id, 0), only === undefined ? {} : { nodes: [only] })
      for await (const { type, from } of query) if (type === 'response') responders.push(from)
      await query.summary
    })
  }

  #call(name: string, action: () => unknown): void {
    void this.#track(name, action)
  }

  /** Records a call, its end and its error. Never rejects. */
  async #track(name: string, action: () => unknown): Promise<void> {
    const call = { process: this.process, name, at: this.#net.now, isSettled: false }
    this.#history.calls.push(call)
    try {
      await action()
    } catch (error) {
      this.#onError(name, error)
    }
    call.isSettled = true
  }

  #onError(name: string, error: unknown): void {
    const isExpected = this.process.end !== undefined && (error as { code?: string }).code === 'ERR_CLOSED'
    if (!isExpected) this.#history.errors.push({ process: this.process, text: `${name}: ${String(error)}` })
  }
}
