import { formatMs, plural } from 'hearsay-common'
import { nodeName } from '../layers/membership.ts'
import type { EventLog } from './event-log.ts'
import type { Arrivals, Counter } from './frame.ts'

/** The arrival of a message at a node. `parent` and `hop` are -1 if unknown. */
export interface Arrival {
  readonly node: number
  readonly parent: number
  readonly hop: number
  readonly afterMs: number
}

/** How one message or write spreads. */
export class Spread {
  readonly id: number
  readonly origin: number
  readonly sentAt: number
  /** The number of nodes that were running when the message was sent. */
  readonly audience: number
  /** The first arrival at each node, in order of time. */
  readonly arrivals: Map<number, Arrival> = new Map()
  /** The nodes that have the message. A node loses the message when its process ends. */
  readonly holders: Set<number> = new Set()
  maxHop = 0
  lastAfterMs = 0
  readonly #roundMs: number | undefined

  /** @param roundMs - If given, delays are reported in rounds of this length. */
  constructor(id: number, origin: number, sentAt: number, audience: number, roundMs?: number) {
    this.#roundMs = roundMs
    this.id = id
    this.origin = origin
    this.sentAt = sentAt
    this.audience = audience
    this.arrive(origin, sentAt, -1)
  }

  /** The number of rounds until the last arrival. Undefined if the protocol has no rounds. */
  get #rounds(): number | undefined {
    const roundMs = this.#roundMs
    return roundMs && Math.floor(((this.sentAt % roundMs) + this.lastAfterMs) / roundMs)
  }

  /** Records that the message arrived at `node`. Returns whether this was its first arrival there. */
  arrive(node: number, now: number, parent: number): boolean {
    this.holders.add(node)
    if (this.arrivals.has(node)) return false
    const parentHop = this.arrivals.get(parent)?.hop ?? -1
    const hop = parentHop < 0 && node !== this.origin ? -1 : parentHop + 1
    this.lastAfterMs = now - this.sentAt
    this.arrivals.set(node, { node, parent, hop, afterMs: this.lastAfterMs })
    this.maxHop = Math.max(this.maxHop, hop)
    return true
  }

  /**
   * Logs two milestones: the message has reached half of the nodes, and it has reached all of them. Call this method
   * each time the message reaches a new node.
   */
  logProgress(log: EventLog, now: number, noun: string): void {
    const { size } = this.arrivals
    if (size !== this.audience && size !== Math.ceil(this.audience / 2)) return
    const [tone, share] = size === this.audience ? (['ok', 'all'] as const) : (['info', `${size} of`] as const)
    const subject = `The latest ${noun} from ${nodeName(this.origin)}`
    const delay = this.#rounds === undefined ? formatMs(now - this.sentAt) : plural(this.#rounds, 'round')
    log.add(tone, `${subject} has reached ${share} ${this.audience} nodes after ${delay}.`)
  }

  counters(noun: string): Counter[] {
    return [
      { label: `Have the latest ${noun}`, value: this.holders.size, unit: 'nodes' },
      {
        label: 'Last arrival after',
        value: this.#rounds ?? Math.round(this.lastAfterMs),
        unit: this.#rounds === undefined ? 'ms' : 'rounds',
      },
      ...(this.maxHop > 0 ? [{ label: 'Longest path', value: this.maxHop, unit: 'hops' }] : []),
    ]
  }

  toArrays(): Arrivals {
    const all = [...this.arrivals.values()]
    return {
      sentAtMs: this.sentAt,
      node: new Uint16Array(all.map(({ node }) => node)),
      parent: new Int16Array(all.map(({ parent }) => parent)),
      hop: new Int16Array(all.map(({ hop }) => hop)),
      afterMs: new Float32Array(all.map(({ afterMs }) => afterMs)),
    }
  }
}
