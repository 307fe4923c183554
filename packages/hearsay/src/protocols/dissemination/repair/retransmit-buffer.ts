import { Column } from '../../../base/columns.ts'
import { SequenceMap } from './sequence-map.ts'
import { SlabArena } from './slab-arena.ts'
import type { PublisherLog } from './publisher-log.ts'

/**
 * Retains the publications of all logs for retransmission to peers, up to a time limit and a byte limit. The oldest are
 * evicted first.
 */
export class RetransmitBuffer {
  readonly #retentionMs: number
  readonly #maxBytes: number
  /** One row per publication, oldest first, stored in columns. */
  readonly #logs: PublisherLog[] = []
  readonly #sequences = new Column((n) => new Float64Array(n))
  readonly #times = new Column((n) => new Float64Array(n))
  /** The location of each publication's bytes in the arena. */
  readonly #slabs = new Column((n) => new Uint32Array(n))
  readonly #starts = new Column((n) => new Uint32Array(n))
  readonly #ends = new Column((n) => new Uint32Array(n))
  /** The row of the oldest publication. */
  #first = 0
  /** The number of rows removed by compaction. Logs refer to rows by absolute index, which never changes. */
  #removed = 0
  #bytes = 0
  readonly #arena = new SlabArena()

  constructor(retentionMs: number, maxBytes: number) {
    this.#retentionMs = retentionMs
    this.#maxBytes = maxBytes
  }

  get bytes(): number {
    return this.#bytes
  }

  add(log: PublisherLog, sequence: number, publication: Uint8Array, now: number): void {
    if (!log.retained.add(sequence, this.#removed + this.#times.length)) return
    log.retainedBytes += publication.length
    this.#bytes += publication.length
    this.#logs.push(log)
    this.#sequences.push(sequence)
    this.#times.push(now)
    const start = this.#arena.add(publication)
    this.#slabs.push(this.#arena.latest)
    this.#starts.push(start)
    this.#ends.push(start + publication.length)
    if (this.#bytes > this.#maxBytes) this.expire(now)
  }

  /** Yields copies of a log's retained publications from `first` to `last`, in order and still encoded. */
  *between(log: PublisherLog, first: number, last: number): Iterable<Uint8Array> {
    for (const number of log.retained.between(first, last)) {
      const row = number - this.#removed
      yield this.#arena.copy(this.#slabs.get(row), this.#starts.get(row), this.#ends.get(row))
    }
  }

  /** Evicts publications that are over the time limit or the byte limit. */
  expire(now: number): void {
    if (this.#times.length === 0) return
    while (this.#first < this.#times.length) {
      const isRecent = now - this.#times.get(this.#first) < this.#retentionMs
      if (this.#bytes <= this.#maxBytes && isRecent) break
      this.#drop(this.#first++)
    }
    if (this.#first === this.#times.length) this.#arena.clear()
    else this.#arena.releaseBefore(this.#slabs.get(this.#first))
    if (this.#first > this.#times.length / 2) this.#compact()
  }

  /** Stops counting the publications of a removed log against the byte limit. */
  forget(log: PublisherLog): void {
    this.#bytes -= log.retainedBytes
    log.retainedBytes = 0
    log.retained = new SequenceMap()
  }

  #drop(row: number): void {
    const [log, sequence] = [this.#logs[row] as PublisherLog, this.#sequences.get(row)]
    if (log.retained.get(sequence) !== this.#removed + row) return // the log was removed
    const length = this.#ends.get(row) - this.#starts.get(row)
    log.retainedBytes -= length
    this.#bytes -= length
    log.retained.delete(sequence)
  }

  /** Removes evicted rows. Called when half are evicted, which keeps the amortized cost constant. */
  #compact(): void {
    const columns = [this.#sequences, this.#times, this.#slabs, this.#starts, this.#ends]
    for (const column of columns) column.shift(this.#first)
    this.#logs.splice(0, this.#first)
    this.#removed += this.#first
    this.#first = 0
  }
}
