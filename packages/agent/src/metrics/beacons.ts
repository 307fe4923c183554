import type { HearsayNode } from '../../../hearsay/src/node/hearsay-node.ts'
import { Durations } from '../../../hearsay/src/node/durations.ts'
import type { Topic } from '../../../hearsay/src/node/topic.ts'
import type { TopicMessage } from '../../../hearsay/src/node/topic-api.ts'

const TOPIC = 'hearsay/beacon'
/** Our choice: often enough for an hour's 99th percentile of a few nodes, next to nothing in a large cluster. */
const PERIOD_MS = 60_000
/** What took longer tells of a clock that is wrong. */
const LONGEST_MS = 3_600_000

/**
 * Measures how long a message takes to reach this node. Whoever is scraped and has seen no beacon for a minute publishes
 * one, so that a cluster has about one a minute, and none where nobody looks.
 */
export class Beacons {
  /** From author to here, by their clocks. */
  readonly times: Durations = new Durations()
  readonly #node: HearsayNode
  #topic: Topic | undefined
  #lastAt = Number.NEGATIVE_INFINITY

  constructor(node: HearsayNode) {
    this.#node = node
  }

  /** Somebody looks. */
  onScrape(): void {
    if (this.#node.isClosed || this.#node.stats().broadcasts === undefined) return
    this.#topic ??= this.#listen()
    if (performance.now() - this.#lastAt < PERIOD_MS) return
    this.#lastAt = performance.now()
    this.#topic.publish(String(Date.now())).catch(() => {}) // the node ends
  }

  #listen(): Topic {
    const topic = this.#node.topic(TOPIC, { order: 'none', delivery: 'best-effort', own: false })
    return topic.on('message', (message) => this.#onBeacon(message))
  }

  #onBeacon({ payload, at }: TopicMessage): void {
    this.#lastAt = performance.now()
    const tookMs = at - Number(Buffer.from(payload).toString('latin1'))
    if (Math.abs(tookMs) < LONGEST_MS) this.times.add(Math.max(0, tookMs))
  }
}
