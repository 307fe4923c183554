import type { ByteReader, ByteWriter } from 'hearsay-common'

const MAX_PREFIXES = 64
/** The members of a ring record one clear at slightly different times, in microseconds. */
const SAME_CLEAR_US = 10_000_000

/** When the keys with some prefixes were last deleted, on the ring's clock. It keeps saved copies from bringing them back. */
export class Clears {
  readonly #times = new Map<string, number>()

  /** The time of the latest clear, or 0. */
  get latest(): number {
    return Math.max(0, ...this.#times.values())
  }

  add(prefix: string, time: number): void {
    this.#times.set(prefix, Math.max(time, this.#times.get(prefix) ?? 0))
    if (this.#times.size <= MAX_PREFIXES) return
    const [oldest] = [...this.#times].reduce((a, b) => (b[1] < a[1] ? b : a))
    this.#times.delete(oldest)
  }

  merge(other: Clears): void {
    for (const [prefix, time] of other.#times) this.add(prefix, time)
  }

  /** Moves the clears that a faulty member has dated in the future to `now`. */
  limitTo(now: number): void {
    for (const [prefix, time] of this.#times) if (time > now) this.#times.set(prefix, now)
  }

  /** Returns the clears that did not reach a member which had `known` when it saved its copies. */
  missedBy(known: Clears, savedAt: number): [prefix: string, time: number][] {
    return [...this.#times].filter(
      ([prefix, time]) => savedAt < time || (known.#times.get(prefix) ?? -Infinity) < time - SAME_CLEAR_US,
    )
  }

  write(into: ByteWriter): void {
    into.integer(this.#times.size)
    for (const [prefix, time] of this.#times) {
      into.text(prefix)
      into.integer(time)
    }
  }

  /** @throws {DecodeError} */
  static read(from: ByteReader): Clears {
    const clears = new Clears()
    for (let left = from.integer('the number of prefixes', 0, MAX_PREFIXES); left > 0; left--)
      clears.add(readPrefix(from), from.integer('a time'))
    return clears
  }
}

/** @throws {DecodeError} */
export function readPrefix(from: ByteReader): string {
  const prefix = from.text('a prefix')
  return prefix.length <= 1024 ? prefix : from.fail('a prefix is longer than a key')
}
