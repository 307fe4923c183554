import type { HearsayNode, TopicGap, TopicMessage } from '../../../packages/hearsay/src/index.ts'
import { type Observation, ORDERS, type Stream } from './history.ts'
import { pace } from './pace.ts'

const PUBLISH_INTERVAL_MS = 100
/** Every 50th message is large, so that faults also strike in the middle of a message. */
const LARGE = { every: 50, bytes: 100_000 }

const payloadOf = (publisher: number, sequence: number): string =>
  `${publisher} ${sequence} `.repeat(sequence % LARGE.every === 0 ? LARGE.bytes / 8 : 1)

/** Publishes and subscribes on every stream, and records what it does and sees. */
export class TopicWorkload {
  /** Publishes one message on the quiet topic. */
  readonly publishQuietly: () => Promise<void>
  readonly #node: HearsayNode
  readonly #client: number
  readonly #record: (observation: Observation) => void
  readonly #busyStreams: readonly (() => Promise<void>)[]
  #publishing: Promise<void>[] = []
  #isStopped = false

  constructor(node: HearsayNode, client: number, record: (observation: Observation) => void) {
    this.#node = node
    this.#client = client
    this.#record = record
    this.publishQuietly = this.#open('quiet')
    this.#busyStreams = (['ordered', 'causal', 'unordered', 'broadcast'] as const).map((stream) => this.#open(stream))
    record({ type: 'subscribed', node: node.name })
  }

  /** Waits for the join, and then publishes until {@link stop} is called. */
  async start(): Promise<void> {
    await this.#node.ready()
    await this.publishQuietly()
    this.#publishing = this.#busyStreams.map(async (publish) => {
      while (!this.#isStopped) await Promise.all([publish(), pace(PUBLISH_INTERVAL_MS)])
    })
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    await Promise.all(this.#publishing)
  }

  /** Subscribes to a stream, and returns a function that publishes the next message. */
  #open(stream: Stream): () => Promise<void> {
    const node = this.#node
    const onMessage = ({ text, sequence }: TopicMessage): void => {
      const publisher = Number.parseInt(text, 10)
      if (text !== payloadOf(publisher, sequence))
        throw new Error(`message ${sequence} is corrupt: ${text.slice(0, 50)}`)
      this.#record({ type: 'delivered', stream, publisher, sequence })
    }
    const onGap = ({ reason, from, sequence, missed }: TopicGap): void =>
      this.#record({ type: 'gap', stream, reason, from, sequence, missed })
    const topic = stream === 'broadcast' ? undefined : node.topic(stream, { order: ORDERS[stream] })
    if (topic === undefined) node.on('broadcast', onMessage).on('broadcast-gap', onGap)
    else topic.on('message', onMessage).on('gap', onGap)
    let count = 0
    return async () => {
      const sequence = ++count
      const payload = payloadOf(this.#client, sequence)
      this.#record({ type: 'publishing', stream, sequence })
      await (topic?.publish(payload) ?? node.broadcast(payload))
      this.#record({ type: 'published', stream, sequence })
    }
  }
}
