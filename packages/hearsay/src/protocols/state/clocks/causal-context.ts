import type { ByteReader } from '../encoding/byte-reader.ts'
import type { ByteWriter } from '../encoding/byte-writer.ts'
import { Runs } from './runs.ts'

/** One event: the `n`th of a replica, from 1. */
export interface Dot {
  readonly replica: string
  readonly n: number
}

/**
 * The events that somebody has seen: a dotted version vector without limits on its dots (Almeida, Shoker, Baquero, "Delta
 * state replicated data types", JPDC 2018, section 7.2). Events in a row become one run by themselves, so that a replica
 * whose events all arrived takes two numbers, however many there were.
 */
export class CausalContext {
  readonly #runs = new Map<string, Runs>()

  /** How many events there are. */
  get size(): number {
    let size = 0
    for (const runs of this.#runs.values()) size += runs.size
    return size
  }

  /** Whose events there are, in order. */
  replicas(): string[] {
    return [...this.#runs.keys()].sort()
  }

  has({ replica, n }: Dot): boolean {
    return this.#runs.get(replica)?.has(n) === true
  }

  /** The number of a replica's latest event; 0 if there is none. */
  latest(replica: string): number {
    return this.#runs.get(replica)?.greatest ?? 0
  }

  /** Adds a replica's events from `first` to `last`. @returns whether any was new */
  add(replica: string, first: number, last: number = first): boolean {
    return this.#of(replica).add(first, last)
  }

  /** Adds what another has seen. @returns whether any was new */
  merge(other: CausalContext): boolean {
    let isNew = false
    for (const [replica, runs] of other.#runs) {
      for (const [first, last] of runs) isNew = this.add(replica, first, last) || isNew
    }
    return isNew
  }

  /** What the other has not seen. */
  without(other: CausalContext): CausalContext {
    const left = new CausalContext()
    for (const [replica, runs] of this.#runs) {
      const theirs = other.#runs.get(replica)
      for (const [first, last] of theirs === undefined ? runs : runs.without(theirs)) left.add(replica, first, last)
    }
    return left
  }

  /** What the other has seen too. */
  within(other: CausalContext): CausalContext {
    return this.without(this.without(other))
  }

  /** Each event; there may be very many. */
  *dots(): Generator<Dot> {
    for (const [replica, runs] of this.#runs) {
      for (const [first, last] of runs) for (let n = first; n <= last; n++) yield { replica, n }
    }
  }

  /** Writes the runs of one replica: how many, then for each the gap before it and its length. */
  writeRuns(replica: string, into: ByteWriter): void {
    const runs = this.#runs.get(replica) ?? new Runs()
    into.integer(runs.count)
    let end = 0
    for (const [first, last] of runs) {
      into.integer(first - end - 1)
      into.integer(last - first)
      end = last + 1
    }
  }

  /** Reads what {@link writeRuns} wrote. @throws DecodeError */
  readRuns(replica: string, from: ByteReader): void {
    let end = 0
    for (let left = from.count('runs of events'); left > 0; left--) {
      const first = end + 1 + from.integer('the gap before a run')
      const last = first + from.integer('the length of a run')
      if (last >= Number.MAX_SAFE_INTEGER) from.refuse('a run of events ends beyond 2^53')
      this.add(replica, first, last)
      end = last + 1
    }
  }

  #of(replica: string): Runs {
    const known = this.#runs.get(replica)
    if (known !== undefined) return known
    const runs = new Runs()
    this.#runs.set(replica, runs)
    return runs
  }
}
