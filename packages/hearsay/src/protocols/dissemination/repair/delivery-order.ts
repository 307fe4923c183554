import type { PublicationEvent, PublicationGapEvent } from './events.ts'

/** An event on a topic: a publication, or a gap in a publisher's sequence. */
export type Arrival = PublicationEvent | PublicationGapEvent

/**
 * The order in which a topic delivers messages.
 *
 * - `'none'`: in order of arrival.
 * - `'sender'`: each publisher's messages in the order they were published (FIFO).
 * - `'causal'`: as `'sender'`, and no message before those its publisher had already received on the topic.
 */
export type OrderName = 'none' | 'sender' | 'causal'

/** Maximum number of messages held back. Beyond it, the longest-waiting publisher's next message is released early. */
export const MAX_HELD = 10_000

/**
 * A hold-back queue that reorders the messages of a topic.
 *
 * With `sender` order, each publisher's messages are released in publication order. With `causal` order, a message also
 * waits for the messages that its publisher had received before publishing it (Lamport 1978, "happened before"). A
 * publication lists only the dependencies that are new since its publisher's previous one; the rest follow
 * transitively. A message waits at most until the repair layer reports a gap.
 */
export class DeliveryOrder {
  readonly #begin: (origin: number) => number
  /** The highest contiguous sequence number passed to `take()`, by origin. May lag behind the repair layer's log. */
  readonly #contiguous = new Map<number, number>()
  readonly #isCausal: boolean
  /** Held-back events, by origin and sequence number. */
  readonly #held = new Map<number, Map<number, Arrival>>()
  /** Maps an origin to the origins whose next message waits for it. */
  readonly #blocked = new Map<number, Set<number>>()
  #count = 0

  /** @param begin - Returns, for an origin not seen yet, the sequence number up to which no events will arrive. */
  constructor(order: Exclude<OrderName, 'none'>, begin: (origin: number) => number) {
    this.#isCausal = order === 'causal'
    this.#begin = begin
  }

  /** The number of messages held back. */
  get size(): number {
    return this.#count
  }

  /** Adds an event and returns the events that can now be delivered, in order. */
  take(arrival: Arrival): Arrival[] {
    const origin = originOf(arrival)
    const { through } = arrival
    this.#setThrough(origin, through)
    const isIndependent = !this.#held.has(origin) && !this.#blocked.has(origin)
    if (isIndependent && this.#canDeliver(origin, arrival, through)) return [arrival]
    this.#hold(origin, arrival)
    const released: Arrival[] = []
    this.#release(origin, through, released)
    while (this.#count > MAX_HELD) this.#releaseOldest(released)
    return released
  }

  #setThrough(origin: number, through: number): void {
    this.#contiguous.set(origin, through) // an active origin evicted below returns with its next message
    if (this.#contiguous.size > MAX_HELD) this.#contiguous.delete(this.#contiguous.keys().next().value as number)
  }

  #through(origin: number): number {
    return this.#contiguous.get(origin) ?? this.#begin(origin)
  }

  #hold(origin: number, arrival: Arrival): void {
    const queue = this.#held.get(origin) ?? new Map<number, Arrival>()
    this.#held.set(origin, queue.set(sequenceOf(arrival), arrival))
    this.#count++
  }

  /** Releases the deliverable events of one origin, then those of the origins that were waiting for it. */
  #release(first: number, through: number, released: Arrival[]): void {
    this.#releaseOrigin(first, through, released)
    const origins = [...this.#unblock(first)]
    for (let origin = origins.pop(); origin !== undefined; origin = origins.pop()) {
      const count = this.#count
      this.#releaseOrigin(origin, this.#through(origin), released)
      if (this.#count < count) origins.push(...this.#unblock(origin))
    }
  }

  #releaseOrigin(origin: number, through: number, released: Arrival[]): void {
    let next = this.#peek(origin)
    while (next !== undefined && this.#canDeliver(origin, next, through)) {
      this.#dequeue(origin, next, released)
      next = this.#peek(origin)
    }
  }

  #dequeue(origin: number, arrival: Arrival, released: Arrival[]): void {
    const queue = this.#held.get(origin)
    queue?.delete(sequenceOf(arrival))
    if (queue?.size === 0) this.#held.delete(origin)
    this.#count--
    released.push(arrival)
  }

  #releaseOldest(released: Arrival[]): void {
    const origin = this.#held.keys().next().value as number
    this.#dequeue(origin, this.#peek(origin) as Arrival, released)
    this.#release(origin, this.#through(origin), released)
  }

  #unblock(origin: number): Iterable<number> {
    const blocked = this.#blocked.get(origin) ?? []
    this.#blocked.delete(origin)
    return blocked
  }

  #peek(origin: number): Arrival | undefined {
    const queue = this.#held.get(origin)
    return queue?.get(minOf(queue.keys()))
  }

  #canDeliver(origin: number, arrival: Arrival, through: number): boolean {
    if (sequenceOf(arrival) > through) return false
    if (!this.#isCausal || arrival.type === 'publication-gap') return true
    const cause = arrival.publication.after.find(
      (ref) => ref.origin !== origin && !this.#isDelivered(ref.origin, ref.sequence),
    )
    if (cause === undefined) return true
    this.#block(cause.origin, origin)
    return false
  }

  #isDelivered(origin: number, sequence: number): boolean {
    const held = this.#held.get(origin)
    return this.#through(origin) >= sequence && (held === undefined || minOf(held.keys()) > sequence)
  }

  #block(cause: number, origin: number): void {
    const blocked = this.#blocked.get(cause) ?? new Set<number>()
    this.#blocked.set(cause, blocked.add(origin))
  }
}

function originOf(arrival: Arrival): number {
  return arrival.type === 'publication' ? arrival.publication.origin : arrival.origin
}

function sequenceOf(arrival: Arrival): number {
  return arrival.type === 'publication' ? arrival.publication.sequence : arrival.first
}

function minOf(numbers: Iterable<number>): number {
  let min = Number.POSITIVE_INFINITY
  for (const number of numbers) min = Math.min(min, number)
  return min
}
