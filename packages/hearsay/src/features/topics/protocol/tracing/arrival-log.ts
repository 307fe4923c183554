import { Column } from 'hearsay-common'
import type { PeerId } from '../../../../core/env.ts'

/** Identifies a topic message in the cluster. */
export interface MessageId {
  /** The id of its publisher's stream on its topic. */
  readonly origin: number
  readonly sequence: number
}

/** Consecutive messages that traveled together. */
export interface SequenceRange {
  readonly first: number
  readonly count: number
}

/** How a message arrived at a node. */
export interface Arrival {
  /** The arrival time on the recording node's clock, in milliseconds. */
  readonly at: number
  /** The peer it was received from, or the local node for its own messages. */
  readonly from: PeerId
  /** The hop count, or `undefined` if the message was retransmitted. */
  readonly hops: number | undefined
  /** The number of copies received later. */
  readonly duplicates: number
}

/** The capacity of the log, in batches (about 400 KB when full). */
export const MAX_ARRIVALS = 10_000
/** Only this many recent entries are searched for a duplicate: duplicates arrive soon, and a flood must be cheap. */
const MAX_LOOKBACK = 1000
const REPAIRED = -1

/** A ring buffer of recent arrivals. Stored in columns, because every batch adds a row. */
export class ArrivalLog {
  readonly #origins = new Column((n) => new Float64Array(n))
  readonly #firsts = new Column((n) => new Float64Array(n))
  readonly #counts = new Column((n) => new Uint32Array(n))
  readonly #times = new Column((n) => new Float64Array(n))
  readonly #from = new Column((n) => new Int32Array(n))
  readonly #hops = new Column((n) => new Int32Array(n))
  readonly #duplicates = new Column((n) => new Uint32Array(n))
  #next = 0

  add(origin: number, { first, count }: SequenceRange, { at, from, hops }: Omit<Arrival, 'duplicates'>): void {
    const row = this.#next
    this.#origins.put(row, origin)
    this.#firsts.put(row, first)
    this.#counts.put(row, count)
    this.#times.put(row, at)
    this.#from.put(row, from)
    this.#hops.put(row, Math.min(hops ?? REPAIRED, 0x7fff_ffff))
    this.#duplicates.put(row, 0)
    this.#next = (row + 1) % MAX_ARRIVALS
  }

  /** Counts another copy of the batch that contains a message. */
  addDuplicate(id: MessageId): void {
    const row = this.#findRow(id, MAX_LOOKBACK)
    if (row !== undefined) this.#duplicates.set(row, this.#duplicates.get(row) + 1)
  }

  /** Returns `undefined` if the message has not arrived or has been evicted. */
  find(id: MessageId): Arrival | undefined {
    const row = this.#findRow(id, MAX_ARRIVALS)
    if (row === undefined) return undefined
    const hops = this.#hops.get(row)
    return {
      at: this.#times.get(row),
      from: this.#from.get(row) as PeerId,
      hops: hops === REPAIRED ? undefined : hops,
      duplicates: this.#duplicates.get(row),
    }
  }

  #findRow({ origin, sequence }: MessageId, lookback: number): number | undefined {
    const size = this.#origins.length
    for (let back = 1, row = this.#next; back <= Math.min(size, lookback); back++) {
      row = (row === 0 ? size : row) - 1
      const index = sequence - this.#firsts.get(row)
      if (this.#origins.get(row) === origin && index >= 0 && index < this.#counts.get(row)) return row
    }
    return undefined
  }
}
