import type { Round } from '../all/bench.ts'
import type { Timing } from '../support/stopwatch.ts'
import type { Load } from './client-process.ts'
import type { System } from './systems.ts'

/** The concurrent operations of a row, unless its name says otherwise. */
export const IN_FLIGHT = 100
/** Enough to fill a system quickly, where that is not measured. */
const BULK_IN_FLIGHT = 2000
const OPERATIONS = 5000
/** The measured rounds of a fill, which follow one that warms up. */
export const FILL_ROUNDS = 3

/** The growing set of keys in one system, whose values have 100 bytes. */
export class KeySet {
  readonly #system: System
  readonly #prefix: string
  #keys = 0
  /** The last overwrite. Its keys have the values of its edition, and its reads verify them. */
  #latest: Load | undefined

  constructor(system: System, prefix: string) {
    this.#system = system
    this.#prefix = prefix
  }

  /** A load that reads and verifies the keys of the last write. */
  get sample(): Load {
    return { ...(this.#latest as Load), type: 'read', inFlight: IN_FLIGHT }
  }

  /** Overwrites a few keys until V8 has optimized the code. */
  async warmUp(keys: number): Promise<void> {
    await this.growTo(keys)
    await this.overwrite()
  }

  /** Adds the keys that are missing from `size`. */
  async growTo(size: number): Promise<void> {
    if (size > this.#keys) await this.#add(size - this.#keys, BULK_IN_FLIGHT)
  }

  /** Returns a round that adds its share of the keys that are missing from `size`. */
  fill(size: number): Round {
    const count = Math.floor((size - this.#keys) / (1 + FILL_ROUNDS))
    return () => this.#add(count, IN_FLIGHT)
  }

  /** Overwrites keys, and returns the cost of one write. */
  overwrite(count: number = OPERATIONS, inFlight: number = IN_FLIGHT): Promise<number> {
    const { first = 0, count: before = 0 } = this.#latest ?? {}
    return this.#write(first + before, count, inFlight)
  }

  /** Repeats the last write with `inFlight` callers, and returns its latency and throughput. */
  timeWrites(count: number, inFlight: number): Promise<Timing> {
    return this.#system.time({ ...this.sample, type: 'write', count, inFlight })
  }

  /** Returns the cost of one read. */
  read(): Promise<number> {
    return this.#system.run(this.sample)
  }

  #add(count: number, inFlight: number): Promise<number> {
    this.#keys += count
    return this.#write(this.#keys - count, count, inFlight)
  }

  async #write(first: number, count: number, inFlight: number): Promise<number> {
    const edition = (this.#latest?.edition ?? 0) + 1
    const load = { type: 'write', prefix: this.#prefix, first, count, keys: this.#keys, inFlight, edition } as const
    const cost = await this.#system.run(load)
    this.#latest = { ...load, count: Math.min(count, OPERATIONS) }
    await this.#system.run({ ...this.sample, count: Math.min(count, 1000) })
    return cost
  }
}
