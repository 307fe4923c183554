import { Column } from '../../../base/columns.ts'
import type { PeerId } from '../../../core/env.ts'
import type { PublicationRef } from '../repair/publication.ts'

/** How a publication arrived at a node. */
export interface Arrival {
  /** The arrival time on the recording node's clock, in milliseconds. */
  readonly at: number
  /** The peer it was received from, or the local node for its own publications. */
  readonly from: PeerId
  /** The hop count, or `undefined` if the publication was recovered by repair. */
  readonly hops: number | undefined
  /** The number of copies received later. */
  readonly duplicates: number
}

/** The capacity of the log (about 450 KB when full). */
export const MAX_ARRIVALS = 10_000
/** Only this many recent entries are searched for a duplicate: duplicates arrive soon, and a flood must be cheap. */
const MAX_LOOKBACK = 1000
const REPAIRED = -1

/** A ring buffer of recent arrivals. Stored in columns, because every delivery adds a row. */
export class ArrivalLog {
  readonly #origins = new Column((n) => new Float64Array(n))
  readonly #sequences = new Column((n) => new Float64Array(n))
  /** The message id in the broadcast layer. Repaired publications have none. */
  readonly #broadcastIds = new Column((n) => new Float64Array(n))
  readonly #times = new Column((n) => new Float64Array(n))
  readonly #from = new Column((n) => new Int32Array(n))
  readonly #hops = new Column((n) => new Int32Array(n))
  readonly #duplicates = new Column((n) => new Uint32Array(n))
  #next = 0

  add(
    { origin, sequence }: PublicationRef,
    broadcastId: number | undefined,
    from: PeerId,
    hops: number | undefined,
    at: number,
  ): void {
    const row = this.#next
    this.#origins.put(row, origin)
    this.#sequences.put(row, sequence)
    this.#broadcastIds.put(row, broadcastId ?? REPAIRED)
    this.#times.put(row, at)
    this.#from.put(row, from)
    this.#hops.put(row, hops ?? REPAIRED)
    this.#duplicates.put(row, 0)
    this.#next = (row + 1) % MAX_ARRIVALS
  }

  /** Counts a duplicate of a broadcast. Searches backwards, because duplicates arrive soon after the original. */
  addDuplicateBroadcast(broadcastId: number): void {
    const size = this.#broadcastIds.length
    for (let back = 1; back <= Math.min(size, MAX_LOOKBACK); back++) {
      const row = (this.#next - back + size) % size
      if (this.#broadcastIds.get(row) === broadcastId) return this.#count(row)
    }
  }

  /** Counts a publication that arrived by another path, and records its broadcast id if there is one. */
  addDuplicatePublication(publication: PublicationRef, broadcastId: number | undefined): void {
    const row = this.#findRow(publication, MAX_LOOKBACK)
    this.#count(row)
    if (row !== undefined && broadcastId !== undefined) this.#broadcastIds.set(row, broadcastId)
  }

  /** Returns `undefined` if the publication has not arrived or has been evicted. */
  find(publication: PublicationRef): Arrival | undefined {
    const row = this.#findRow(publication, MAX_ARRIVALS)
    if (row === undefined) return undefined
    const hops = this.#hops.get(row)
    return {
      at: this.#times.get(row),
      from: this.#from.get(row) as PeerId,
      hops: hops === REPAIRED ? undefined : hops,
      duplicates: this.#duplicates.get(row),
    }
  }

  #findRow({ origin, sequence }: PublicationRef, lookback: number): number | undefined {
    const [origins, sequences] = [this.#origins, this.#sequences]
    for (let back = 1, row = this.#next; back <= Math.min(sequences.length, lookback); back++) {
      row = (row === 0 ? sequences.length : row) - 1
      if (sequences.get(row) === sequence && origins.get(row) === origin) return row
    }
    return undefined
  }

  #count(row: number | undefined): void {
    if (row !== undefined) this.#duplicates.set(row, this.#duplicates.get(row) + 1)
  }
}
