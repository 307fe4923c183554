import { Column } from '../../../base/columns.ts'
import type { PeerId } from '../../../core/env.ts'
import type { PostRef } from '../repair/post.ts'

/** How a post has come to a node. */
export interface Arrival {
  /** When, ms, on whatever clock it was noted by. */
  readonly at: number
  /** Who brought it; the node itself for its own. */
  readonly from: PeerId
  /** How many links it came over; undefined if it was repaired. */
  readonly hops: number | undefined
  /** Copies that came later. */
  readonly duplicates: number
}

/** Posts whose arrival is remembered. Our choice: some 450 KB once so many have come. */
export const MAX_ARRIVALS = 10_000
/** A copy is looked for among so many: it comes soon, and a flood of them must cost little. */
const MAX_BETWEEN = 1000
const REPAIRED = -1

/** How the last posts have come: a row each, in columns, since every delivery adds one. The oldest give way. */
export class Arrivals {
  readonly #origins = new Column((n) => new Float64Array(n))
  readonly #sequences = new Column((n) => new Float64Array(n))
  /** By which number the broadcast below knows it; a repaired post has none. */
  readonly #numbers = new Column((n) => new Float64Array(n))
  readonly #times = new Column((n) => new Float64Array(n))
  readonly #from = new Column((n) => new Int32Array(n))
  readonly #hops = new Column((n) => new Int32Array(n))
  readonly #duplicates = new Column((n) => new Uint32Array(n))
  #next = 0

  add(
    { origin, sequence }: PostRef,
    number: number | undefined,
    from: PeerId,
    hops: number | undefined,
    at: number,
  ): void {
    const row = this.#next
    this.#origins.put(row, origin)
    this.#sequences.put(row, sequence)
    this.#numbers.put(row, number ?? REPAIRED)
    this.#times.put(row, at)
    this.#from.put(row, from)
    this.#hops.put(row, hops ?? REPAIRED)
    this.#duplicates.put(row, 0)
    this.#next = (row + 1) % MAX_ARRIVALS
  }

  /** A copy of a broadcast has come: soon after the first, so it is looked for backwards. */
  addCopy(number: number): void {
    const size = this.#numbers.length
    for (let back = 1; back <= Math.min(size, MAX_BETWEEN); back++) {
      const row = (this.#next - back + size) % size
      if (this.#numbers.get(row) === number) return this.#count(row)
    }
  }

  /** A post has come again another way. @param number that of its broadcast, which is told for the first time now */
  addAgain(post: PostRef, number: number | undefined): void {
    const row = this.#rowOf(post)
    this.#count(row)
    if (row !== undefined && number !== undefined) this.#numbers.set(row, number)
  }

  /** Undefined if it has not come, or too long ago. */
  find(post: PostRef): Arrival | undefined {
    const row = this.#rowOf(post)
    if (row === undefined) return undefined
    const hops = this.#hops.get(row)
    return {
      at: this.#times.get(row),
      from: this.#from.get(row) as PeerId,
      hops: hops === REPAIRED ? undefined : hops,
      duplicates: this.#duplicates.get(row),
    }
  }

  #rowOf({ origin, sequence }: PostRef): number | undefined {
    const [origins, sequences] = [this.#origins, this.#sequences]
    for (let row = 0; row < sequences.length; row++) {
      if (sequences.get(row) === sequence && origins.get(row) === origin) return row
    }
    return undefined
  }

  #count(row: number | undefined): void {
    if (row !== undefined) this.#duplicates.set(row, this.#duplicates.get(row) + 1)
  }
}
