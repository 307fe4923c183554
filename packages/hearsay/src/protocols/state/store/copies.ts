import type { PeerId } from '../../../core/env.ts'
import type { Change } from './records.ts'

/** Somebody who waits until others have what was written. */
interface Waiting {
  readonly keys: readonly string[]
  /** How many others must have it. */
  readonly others: number
  readonly peers: Set<PeerId>
  /** The last comparison that began before: it may not know of the write. */
  readonly after: number
  readonly tell: () => void
  /** Of the news that asked for an answer; 0 if none did. */
  turn: number
}

/** What news ask of those who get them. */
export interface Asked {
  /** Names the news in the answer; 0 if none is wanted. */
  readonly turn: number
  /** How many peers are to answer. */
  readonly others: number
}

/**
 * Who waits until other nodes have what was written here. The news of it ask some peers to say so. Should they not, a
 * comparison shows what a peer lacks, and all else it has, in its storage: so it speaks for all writes before it.
 */
export class Copies {
  readonly #waiting = new Set<Waiting>()
  /** Those whose news have not gone out yet. */
  #fresh: Waiting[] = []
  #comparisons = 0

  get isAwaited(): boolean {
    return this.#waiting.size > 0
  }

  /**
   * @param keys what was written, durable here
   * @param tell called once, when so many others have it, or what has replaced it
   * @returns a function that ends the waiting
   */
  wait(keys: readonly string[], others: number, tell: () => void): () => void {
    const waiting: Waiting = { keys, others, peers: new Set(), after: this.#comparisons, tell, turn: 0 }
    this.#waiting.add(waiting)
    this.#fresh.push(waiting)
    return () => void this.#waiting.delete(waiting)
  }

  /** News go out. @returns what they are to ask for those who wait for these changes */
  ask(changes: readonly Change[], turn: number): Asked {
    if (this.#fresh.length === 0) return { turn: 0, others: 0 }
    const keys = new Set(changes.map(({ key }) => key))
    const asking = this.#fresh.filter((waiting) => waiting.keys.every((key) => keys.has(key)))
    this.#fresh = []
    for (const waiting of asking) waiting.turn = turn
    return { turn, others: Math.max(0, ...asking.map(({ others }) => others)) }
  }

  /** A peer has on its disk what it was told. @param turn of the news */
  kept(peer: PeerId, turn: number): void {
    for (const waiting of this.#waiting) if (turn !== 0 && waiting.turn === turn) this.#count(waiting, peer)
  }

  /** A comparison begins. @returns its number */
  begin(): number {
    return ++this.#comparisons
  }

  /** It has come to its end. @param lacking the keys of which the peer had not what is here */
  compared(peer: PeerId, comparison: number, lacking: ReadonlySet<string>): void {
    for (const waiting of this.#waiting)
      if (comparison > waiting.after && !waiting.keys.some((key) => lacking.has(key))) this.#count(waiting, peer)
  }

  #count(waiting: Waiting, peer: PeerId): void {
    if (waiting.peers.add(peer).size < waiting.others) return
    this.#waiting.delete(waiting)
    waiting.tell()
  }
}
