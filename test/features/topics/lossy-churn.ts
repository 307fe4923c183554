import { setTimeout as sleep } from 'node:timers/promises'
import { randomFloat, randomInt, Rng } from 'hearsay-common'
import type { TopicMessage } from '../../../packages/hearsay/src/features/topics/topic-api.ts'
import type { HearsayNode } from '../../../packages/hearsay/src/index.ts'
import { openNode } from '../../../packages/hearsay/src/platform/create-node.ts'
import { quantile } from '../../../packages/lab/src/experiments/measure.ts'
import { waitUntil } from '../../support/wait-until.ts'

/** The parameters of a lossy-churn run. */
export interface LossyChurnPlan {
  readonly nodes: number
  /** The number of nodes that are replaced during the run. The others are stable. */
  readonly churning: number
  /** The interval between stopping a node and starting one, or the reverse, in milliseconds. */
  readonly churnMs: number
  readonly seconds: number
  /** Messages per second, across all nodes. */
  readonly rate: number
  /** The fraction of packets dropped, both datagrams and packets on connections. */
  readonly loss: number
  readonly seed: number
}

/** The result of a lossy-churn run. */
export interface LossyChurnResult {
  readonly starts: number
  readonly stops: number
  /** Messages whose publisher is still running or that reached a stable node before the publisher stopped. */
  readonly published: number
  /** Messages that had reached no stable node when their publisher stopped. */
  readonly orphaned: number
  /** The number of missing deliveries of `published` messages at stable nodes. `missedBy` names the nodes. */
  readonly missing: number
  readonly missedBy: readonly string[]
  /** Total deliveries at stable nodes. */
  readonly deliveries: number
  /** Duplicate deliveries. */
  readonly duplicates: number
  /** Gaps reported at stable nodes, apart from the `unconfirmed` ones that follow a publisher's stop. */
  readonly gaps: number
  /** The input that the packet filter rejected. */
  readonly lostDatagrams: number
  readonly delayedSegments: number
  readonly repaired: number
  /** Copies received per delivery. */
  readonly copies: number
  /** Total bytes sent per delivery, across all nodes. */
  readonly bytesPerDelivery: number
  readonly p50Ms: number
  readonly p99Ms: number
  readonly longestMs: number
}

/** Generous, because on a busy machine the nodes' clocks pause repeatedly, which delays repair. */
const SETTLE_MS = 90_000
const TOPIC = 'churn'

/** Runs real nodes on loopback that publish under packet loss and churn. */
export async function runLossyChurn(
  plan: LossyChurnPlan,
  progress: (text: string) => void,
  signal?: AbortSignal,
): Promise<LossyChurnResult> {
  const cluster = new LossyCluster(plan)
  try {
    progress(`starting ${plan.nodes} nodes`)
    await cluster.open()
    progress('dropping packets, stopping and starting nodes')
    await cluster.run(signal)
    progress('waiting for missing messages')
    await cluster.settle()
    return cluster.result()
  } finally {
    await cluster.close()
  }
}

/** A published message. */
interface SentMessage {
  readonly publisher: HearsayNode
  readonly at: number
}

/** A stable node and the ids it has received. */
interface Subscriber {
  readonly node: HearsayNode
  readonly received: Set<string>
}

class LossyCluster {
  readonly #plan: LossyChurnPlan
  readonly #rng: Rng
  readonly #open: HearsayNode[] = []
  readonly #subscribers: Subscriber[] = []
  readonly #sent = new Map<string, SentMessage>()
  /** Messages that no stable node had received when their publisher stopped. They may be lost legitimately. */
  readonly #orphaned = new Set<string>()
  readonly #latencies: number[] = []
  #isLossy = false
  #nextIndex = 0
  #starts = 0
  #stops = 0
  #duplicates = 0
  #gaps = 0
  readonly #rejected = { datagram: 0, stream: 0 }
  #deliveries = 0
  #totals = { copies: 0, first: 0, repaired: 0, bytes: 0 }

  constructor(plan: LossyChurnPlan) {
    this.#plan = plan
    this.#rng = new Rng(plan.seed)
  }

  async open(): Promise<void> {
    for (let i = 0; i < this.#plan.nodes; i++) await this.#start(i < this.#plan.nodes - this.#plan.churning)
    const isConverged = (): boolean => this.#open.every((node) => node.members().length === this.#plan.nodes)
    await waitUntil('all nodes see all members', isConverged)
    await Promise.all(this.#subscribers.map(({ node }) => node.topic(TOPIC).ready({ minPeers: 2 })))
  }

  /** Does the same amount of work on any machine, so a busy one takes longer than `seconds`. */
  async run(signal?: AbortSignal): Promise<void> {
    this.#isLossy = true
    await Promise.all([this.#publish(signal), this.#churn(signal)])
  }

  /** Waits for missing messages. Packet loss continues meanwhile. */
  async settle(): Promise<void> {
    await waitUntil('nothing is missing', () => this.#missing() === 0, { timeoutMs: SETTLE_MS, everyMs: 200 }).catch(
      () => {}, // the result reports what is missing
    )
  }

  result(): LossyChurnResult {
    for (const node of this.#open) this.#count(node)
    const at = (share: number): number => quantile(this.#latencies, share, 'upper') || 0
    const { copies, first, repaired, bytes } = this.#totals
    return {
      starts: this.#starts,
      stops: this.#stops,
      published: this.#sent.size - this.#orphaned.size,
      orphaned: this.#orphaned.size,
      missing: this.#missing(),
      missedBy: this.#subscribers.flatMap(({ node, received }) => {
        const missed = this.#expected().filter((id) => !received.has(id))
        return missed.length === 0 ? [] : [`${node.name} misses ${missed.length}, ${missed[0]} first`]
      }),
      deliveries: this.#deliveries,
      duplicates: this.#duplicates,
      gaps: this.#gaps,
      lostDatagrams: this.#rejected.datagram,
      delayedSegments: this.#rejected.stream,
      repaired,
      copies: copies / first,
      bytesPerDelivery: bytes / first,
      p50Ms: at(0.5),
      p99Ms: at(0.99),
      longestMs: at(1),
    }
  }

  async close(): Promise<void> {
    await Promise.all(this.#open.map((node) => node.close()))
  }

  async #publish(signal?: AbortSignal): Promise<void> {
    for (let i = 0; i < this.#plan.seconds * this.#plan.rate; i++) {
      signal?.throwIfAborted()
      const publisher = this.#open[randomInt(() => this.#rng.next(), this.#open.length)] as HearsayNode
      const { id } = await publisher.topic(TOPIC).publish(`message ${i} `.padEnd(100, '.'))
      this.#sent.set(id, { publisher, at: performance.now() })
      if (!this.#open.includes(publisher)) this.#markOrphaned(publisher) // the publisher stopped meanwhile
      await sleep(1000 / this.#plan.rate)
    }
  }

  /** Alternately stops a churning node without leaving and starts a new one. */
  async #churn(signal?: AbortSignal): Promise<void> {
    for (let i = 0; i < (1000 * this.#plan.seconds) / this.#plan.churnMs; i++) {
      signal?.throwIfAborted()
      await sleep(this.#plan.churnMs)
      if (i % 2 === 0) await this.#stopOne()
      else await this.#start(false)
    }
  }

  async #start(stays: boolean): Promise<void> {
    const name = `n${this.#nextIndex++}`
    const join = this.#subscribers.slice(0, 3).map(({ node }) => node.address)
    const node = await openNode(
      { name, bind: '127.0.0.1:0', join },
      (_other, direction, transport) => direction === 'out' || this.#passes(transport),
    )
    this.#starts++
    this.#open.push(node)
    if (stays) this.#subscribe(node)
    else node.topic(TOPIC).on('message', () => {})
  }

  async #stopOne(): Promise<void> {
    const first = this.#plan.nodes - this.#plan.churning
    const [node] = this.#open.splice(first + randomInt(() => this.#rng.next(), this.#open.length - first), 1)
    if (node === undefined) return
    this.#count(node)
    this.#stops++
    this.#markOrphaned(node)
    await node.close()
  }

  #subscribe(node: HearsayNode): void {
    const received = new Set<string>()
    this.#subscribers.push({ node, received })
    const topic = node.topic(TOPIC)
    topic.on('gap', ({ reason, from }) => {
      if (reason !== 'unconfirmed' || this.#open.some(({ name }) => name === from)) this.#gaps++
    })
    topic.on('message', ({ id }: TopicMessage) => {
      if (received.has(id)) this.#duplicates++
      received.add(id)
      this.#deliveries++
      const sent = this.#sent.get(id)
      if (sent !== undefined) this.#latencies.push(performance.now() - sent.at)
    })
  }

  /** Rejects input at random. A rejected datagram is lost; rejected TCP data arrives later, as if retransmitted. */
  #passes(transport: 'datagram' | 'stream'): boolean {
    const isLost = this.#isLossy && randomFloat(() => this.#rng.next()) < this.#plan.loss
    if (isLost) this.#rejected[transport]++
    return !isLost
  }

  #markOrphaned(ended: HearsayNode): void {
    const isReceived = (id: string): boolean => this.#subscribers.some(({ received }) => received.has(id))
    for (const [id, { publisher }] of this.#sent) if (publisher === ended && !isReceived(id)) this.#orphaned.add(id)
  }

  #expected(): string[] {
    return [...this.#sent.keys()].filter((id) => !this.#orphaned.has(id))
  }

  #missing(): number {
    const expected = this.#expected()
    return this.#subscribers.reduce((sum, { received }) => sum + expected.filter((id) => !received.has(id)).length, 0)
  }

  #count(node: HearsayNode): void {
    const { bytesSent, broadcasts } = node.stats()
    if (broadcasts === undefined) return
    this.#totals.bytes += bytesSent
    this.#totals.repaired += broadcasts.repaired
    this.#totals.copies += broadcasts.delivered + broadcasts.duplicates
    this.#totals.first += broadcasts.delivered
  }
}
