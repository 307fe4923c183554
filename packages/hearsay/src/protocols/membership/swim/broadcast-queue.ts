import { hashText } from '../../../base/text-hash.ts'
import type { Message } from '../../../core/message.ts'

/**
 * The transmit-limited queue of SWIM section 4.1, in memberlist's order: what was sent least often goes first; among
 * equals the longest that still fits, then the newest. What was sent as often as the limit says is dropped.
 *
 * Messages lie in columns in the order in which they came, and whoever wants the next one looks through the ranks: some
 * hundred numbers side by side are read sooner than a sorted list is kept, above all in a large simulation, where nothing
 * of a node's queue is in the cache.
 */
export class BroadcastQueue {
  /** By place: how soon a message goes, the least first; {@link GONE} if it went. */
  #ranks = new Int32Array(MIN_PLACES)
  /** By place: a hash of the message's name. */
  #hashes = new Int32Array(MIN_PLACES)
  readonly #names: (string | undefined)[] = []
  readonly #messages: (Message | undefined)[] = []
  /** Whom to tell that a message has left, by the message; few have anybody. */
  #onSent: Map<Message, () => void> | undefined
  #size = 0
  /** Messages that were not sent at all yet. */
  #fresh = 0
  /** No message is shorter. */
  #minSize = Number.POSITIVE_INFINITY

  /** Messages waiting. */
  get size(): number {
    return this.#size
  }

  /** Whether some message has not been sent at all yet. */
  get hasFresh(): boolean {
    return this.#fresh > 0
  }

  /**
   * @param message not one that waits already
   * @param size bytes of the message on the wire
   * @param name replaces the queued message of the same name, which counts as sent
   * @param onSent called once when the message leaves the queue
   */
  add(message: Message, size: number, name?: string, onSent?: () => void): void {
    const hash = name === undefined ? 0 : hashText(name)
    if (name !== undefined) this.#replace(name, hash)
    if (onSent !== undefined) (this.#onSent ??= new Map()).set(message, onSent)
    const hasManyGaps = this.#messages.length >= 1.5 * this.#size + MIN_PLACES // each is looked through
    if (hasManyGaps || this.#messages.length === this.#ranks.length) this.#makeRoom()
    const place = this.#messages.push(message) - 1
    this.#names.push(name)
    this.#hashes[place] = hash
    this.#ranks[place] = LONGEST - size
    this.#minSize = this.#size === 0 ? size : Math.min(this.#minSize, size)
    this.#size++
    this.#fresh++
  }

  /**
   * Takes what fits and counts one transmission for each.
   * @param budget bytes that may be used
   * @param overhead bytes that each message costs besides its own
   * @param limit transmissions after which a message is dropped
   * @param into where taken messages are appended, up to `maxParts` in all
   * @returns bytes used
   */
  take(budget: number, overhead: number, limit: number, into: Message[], maxParts: number): number {
    const [ranks, messages] = [this.#ranks, this.#messages]
    const first = into.length
    const taken: number[] = []
    let left = budget
    let rank = this.#least()
    while (rank !== GONE && into.length < maxParts && this.#minSize + overhead <= left) {
      const cost = sizeOf(rank) + overhead
      let next = GONE
      for (let place = messages.length - 1; place >= 0; place--) {
        const own = ranks[place] as number
        if (own > rank && own < next) next = own
        if (own !== rank || cost > left || into.length === maxParts) continue
        left -= cost
        into.push(messages[place] as Message)
        taken.push(place)
      }
      rank = next
    }
    this.#count(taken, Math.min(limit, MAX_TRANSMISSIONS) * TRANSMIT)
    return into.length === first ? 0 : budget - left
  }

  /** Keeps the `keep` messages that are to be sent next. The others count as sent. */
  prune(keep: number): void {
    while (this.#size > Math.max(0, keep)) this.#finish([this.#last()])
  }

  /** See {@link Layer.workingSet}. */
  workingSet(): unknown[] {
    return [this, this.#ranks, this.#hashes, this.#names, this.#messages]
  }

  /** One more transmission for each. @param end rank of what was sent often enough */
  #count(places: readonly number[], end: number): void {
    let finished: number[] | undefined
    for (let i = 0; i < places.length; i++) {
      const place = places[i] as number
      const rank = this.#ranks[place] as number
      if (rank < TRANSMIT) this.#fresh--
      this.#ranks[place] = rank + TRANSMIT
      if (rank + TRANSMIT >= end) (finished ??= []).push(place)
    }
    if (finished !== undefined) this.#finish(finished)
  }

  #least(): number {
    let least = GONE
    for (let place = 0; place < this.#messages.length; place++) least = Math.min(least, this.#ranks[place] as number)
    return least
  }

  /** The place of what is to be sent last: of equals the oldest. */
  #last(): number {
    let last = -1
    for (let place = 0; place < this.#messages.length; place++) {
      const rank = this.#ranks[place] as number
      if (rank !== GONE && (last === -1 || rank > (this.#ranks[last] as number))) last = place
    }
    return last
  }

  #replace(name: string, hash: number): void {
    for (let place = this.#messages.length - 1; place >= 0; place--) {
      if (this.#hashes[place] !== hash || this.#ranks[place] === GONE || this.#names[place] !== name) continue
      return this.#finish([place])
    }
  }

  /** Messages leave. Who waits for that is told when all is in its place again: it may add others. */
  #finish(places: readonly number[]): void {
    const gone = places.map((place) => this.#messages[place] as Message)
    for (const place of places) {
      if ((this.#ranks[place] as number) < TRANSMIT) this.#fresh--
      this.#ranks[place] = GONE
      this.#messages[place] = undefined
      this.#names[place] = undefined
    }
    this.#size -= places.length
    if (this.#size === 0) this.#clear()
    if (this.#onSent !== undefined) for (const message of gone) this.#tell(message)
  }

  /** Free places would be looked through. */
  #clear(): void {
    this.#names.length = 0
    this.#messages.length = 0
  }

  #tell(message: Message): void {
    const onSent = this.#onSent?.get(message)
    this.#onSent?.delete(message)
    onSent?.()
  }

  /** Closes the gaps; if there are few, the columns get longer. */
  #makeRoom(): void {
    const [ranks, hashes] = [this.#ranks, this.#hashes]
    if (this.#size > ranks.length / 2) {
      this.#ranks = new Int32Array(2 * ranks.length)
      this.#hashes = new Int32Array(2 * ranks.length)
    }
    let to = 0
    for (let place = 0; place < this.#messages.length; place++) {
      if (ranks[place] === GONE) continue
      this.#ranks[to] = ranks[place] as number
      this.#hashes[to] = hashes[place] as number
      this.#names[to] = this.#names[place]
      this.#messages[to++] = this.#messages[place]
    }
    this.#names.length = to
    this.#messages.length = to
  }
}

const MIN_PLACES = 8
/** No message is longer: a datagram could not take it. */
const LONGEST = 0xffff
/** A rank counts transmissions in units of this, and in what is left over how much shorter than the longest it is. */
const TRANSMIT = LONGEST + 1
const GONE = 0x7fffffff
/** With more a rank would be greater than that. */
const MAX_TRANSMISSIONS = 0x7fff

function sizeOf(rank: number): number {
  return LONGEST - (rank % TRANSMIT)
}
