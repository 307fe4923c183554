import type { PeerId } from '../../../../core/env.ts'

/** Identifies a topic message in the cluster. */
export interface MessageId {
  /** The id of the publisher's stream for the message's topic. */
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
  /** The peer that delivered the message, or this node's own id if this node is the publisher. */
  readonly from: PeerId
  /** The hop count, or `undefined` if the message was retransmitted. */
  readonly hops: number | undefined
  /** The number of copies received later. */
  readonly duplicates: number
}

/** The capacity of the log, in batches (560 KB when full). */
export const MAX_ARRIVALS = 10_000
/**
 * How many recent entries to search for the original of a duplicate. A short search is enough, because duplicates
 * arrive soon after the original.
 */
const MAX_LOOKBACK = 1000
const REPAIRED = -1

/** The position of each field within a row of the log. */
const CELL = { origin: 0, first: 1, count: 2, at: 3, from: 4, hops: 5, duplicates: 6 }
const ROW = 7

/**
 * A ring buffer of recent arrivals, with one row per batch. The rows are stored as numbers in one array, to avoid an
 * allocation per batch.
 */
export class ArrivalLog {
  #cells = new Float64Array(0)
  #size = 0
  #next = 0

  add(origin: number, { first, count }: SequenceRange, { at, from, hops }: Omit<Arrival, 'duplicates'>): void {
    const row = ROW * this.#next
    if (row === this.#cells.length) this.#grow()
    const cells = this.#cells
    cells[row + CELL.origin] = origin
    cells[row + CELL.first] = first
    cells[row + CELL.count] = count
    cells[row + CELL.at] = at
    cells[row + CELL.from] = from
    cells[row + CELL.hops] = hops ?? REPAIRED
    cells[row + CELL.duplicates] = 0
    this.#size = Math.max(this.#size, this.#next + 1)
    this.#next = (this.#next + 1) % MAX_ARRIVALS
  }

  /** Counts a duplicate of the batch that contains the message `id`. */
  addDuplicate(id: MessageId): void {
    const row = this.#findRow(id, MAX_LOOKBACK)
    if (row !== undefined) this.#cells[row + CELL.duplicates] = this.#cell(row, CELL.duplicates) + 1
  }

  /** Returns how a message arrived, or `undefined` if it has not arrived or its entry has been evicted. */
  find(id: MessageId): Arrival | undefined {
    const row = this.#findRow(id, MAX_ARRIVALS)
    if (row === undefined) return undefined
    const hops = this.#cell(row, CELL.hops)
    return {
      at: this.#cell(row, CELL.at),
      from: this.#cell(row, CELL.from) as PeerId,
      hops: hops === REPAIRED ? undefined : Math.min(hops, 0x7fff_ffff),
      duplicates: this.#cell(row, CELL.duplicates),
    }
  }

  #findRow({ origin, sequence }: MessageId, lookback: number): number | undefined {
    for (let back = 1, index = this.#next; back <= Math.min(this.#size, lookback); back++) {
      index = (index === 0 ? this.#size : index) - 1
      const row = ROW * index
      const offset = sequence - this.#cell(row, CELL.first)
      if (this.#cell(row, CELL.origin) === origin && offset >= 0 && offset < this.#cell(row, CELL.count)) return row
    }
    return undefined
  }

  #cell(row: number, cell: number): number {
    return this.#cells[row + cell] as number
  }

  #grow(): void {
    const grown = new Float64Array(ROW * Math.min(MAX_ARRIVALS, 2 * this.#size + 16))
    grown.set(this.#cells)
    this.#cells = grown
  }
}
