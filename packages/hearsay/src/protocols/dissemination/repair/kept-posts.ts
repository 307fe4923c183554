import { Column } from '../../../base/columns.ts'
import { Numbered } from './numbered.ts'
import { PostMemory } from './post-memory.ts'
import type { SenderLog } from './sender-log.ts'

/**
 * Posts that are kept for others, of all logs together: for a time, and as long as there is room. The oldest goes first.
 */
export class KeptPosts {
  readonly #keepMs: number
  readonly #maxBytes: number
  /** A row for each post, oldest first, in columns. */
  readonly #logs: SenderLog[] = []
  readonly #sequences = new Column((n) => new Float64Array(n))
  readonly #times = new Column((n) => new Float64Array(n))
  /** Where its bytes are. */
  readonly #pieces = new Column((n) => new Uint32Array(n))
  readonly #starts = new Column((n) => new Uint32Array(n))
  readonly #ends = new Column((n) => new Uint32Array(n))
  /** The oldest post's row. */
  #first = 0
  /** Rows that were taken away: logs know their posts by numbers that do not change. */
  #gone = 0
  #bytes = 0
  readonly #memory = new PostMemory()

  constructor(keepMs: number, maxBytes: number) {
    this.#keepMs = keepMs
    this.#maxBytes = maxBytes
  }

  get bytes(): number {
    return this.#bytes
  }

  add(log: SenderLog, sequence: number, post: Uint8Array, now: number): void {
    if (!log.kept.add(sequence, this.#gone + this.#times.length)) return
    log.keptBytes += post.length
    this.#bytes += post.length
    this.#logs.push(log)
    this.#sequences.push(sequence)
    this.#times.push(now)
    const start = this.#memory.add(post)
    this.#pieces.push(this.#memory.latest)
    this.#starts.push(start)
    this.#ends.push(start + post.length)
    if (this.#bytes > this.#maxBytes) this.expire(now)
  }

  /** Copies of the posts of a log from one number to another that are here, in order, as they were published. */
  *between(log: SenderLog, first: number, last: number): Iterable<Uint8Array> {
    for (const number of log.kept.between(first, last)) {
      const row = number - this.#gone
      yield this.#memory.copy(this.#pieces.get(row), this.#starts.get(row), this.#ends.get(row))
    }
  }

  /** Lets go what is too old or too much. */
  expire(now: number): void {
    if (this.#times.length === 0) return
    while (this.#first < this.#times.length) {
      const isYoung = now - this.#times.get(this.#first) < this.#keepMs
      if (this.#bytes <= this.#maxBytes && isYoung) break
      this.#drop(this.#first++)
    }
    if (this.#first === this.#times.length) this.#memory.clear()
    else this.#memory.letGoBefore(this.#pieces.get(this.#first))
    if (this.#first > this.#times.length / 2) this.#moveUp()
  }

  /** A log is forgotten: what is kept of it takes no room any more. */
  forget(log: SenderLog): void {
    this.#bytes -= log.keptBytes
    log.keptBytes = 0
    log.kept = new Numbered()
  }

  #drop(row: number): void {
    const [log, sequence] = [this.#logs[row] as SenderLog, this.#sequences.get(row)]
    if (log.kept.get(sequence) !== this.#gone + row) return // the log was forgotten
    const length = this.#ends.get(row) - this.#starts.get(row)
    log.keptBytes -= length
    this.#bytes -= length
    log.kept.delete(sequence)
  }

  /** Half of the rows are gone, so each is moved once. */
  #moveUp(): void {
    const columns = [this.#sequences, this.#times, this.#pieces, this.#starts, this.#ends]
    for (const column of columns) column.shift(this.#first)
    this.#logs.splice(0, this.#first)
    this.#gone += this.#first
    this.#first = 0
  }
}
