import { randomInt, shuffle } from 'hearsay-common'
import type { PeerId } from '../../../core/env.ts'

/** A small set of peers that supports random sampling. Operations scan the list, which is fast at this size. */
export class View {
  /** The maximum number of peers. */
  readonly capacity: number
  readonly #peers: PeerId[] = []

  constructor(capacity: number) {
    this.capacity = capacity
  }

  get size(): number {
    return this.#peers.length
  }

  get isFull(): boolean {
    return this.#peers.length >= this.capacity
  }

  /** The peers, in no particular order. The array is not a copy. */
  get peers(): readonly PeerId[] {
    return this.#peers
  }

  has(peer: PeerId): boolean {
    return this.#peers.includes(peer)
  }

  /** Adds a peer. Returns `false` if it is already present or the view is full. */
  add(peer: PeerId): boolean {
    if (this.isFull || this.has(peer)) return false
    this.#peers.push(peer)
    return true
  }

  /** Removes a peer. Returns whether it was present. */
  remove(peer: PeerId): boolean {
    const at = this.#peers.indexOf(peer)
    if (at !== -1) this.#peers.splice(at, 1)
    return at !== -1
  }

  /** Returns the next peer in round-robin order. */
  nextRoundRobin(): PeerId | undefined {
    const next = this.#peers.shift()
    if (next !== undefined) this.#peers.push(next)
    return next
  }

  /** Returns a random peer that matches the predicate, or `undefined` if none does. */
  pick(random: () => number, predicate: (peer: PeerId) => boolean = acceptAll): PeerId | undefined {
    const candidates = this.#peers.filter(predicate)
    return candidates[randomInt(random, candidates.length)]
  }

  /** Returns up to `count` distinct random peers that match the predicate. */
  sample(count: number, random: () => number, predicate: (peer: PeerId) => boolean = acceptAll): PeerId[] {
    const candidates = this.#peers.filter(predicate)
    shuffle(candidates, random) // a full shuffle is cheap because views are small
    return candidates.slice(0, count)
  }
}

function acceptAll(): boolean {
  return true
}
