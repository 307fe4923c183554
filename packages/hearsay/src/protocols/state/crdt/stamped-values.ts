import { compareStamps, readStamp, type Stamp, writeStamp } from '../clocks/stamp.ts'
import type { ByteReader } from '../encoding/byte-reader.ts'
import type { ByteWriter } from '../encoding/byte-writer.ts'
import { compareValues, type PlainValue, readValue, writeValue } from '../encoding/plain-value.ts'
import type { State } from './crdt.ts'

/** A value and when it was written; without a value, when it was deleted. */
export interface Stamped {
  readonly stamp: Stamp
  readonly value: PlainValue | undefined
}

/**
 * Values by key, of which the last one written wins. Should two writes have one stamp, a value wins over a deletion, and
 * of two values the greater: the same one everywhere, whoever compares.
 */
export class StampedValues implements State<StampedValues> {
  readonly #entries = new Map<string, Stamped>()
  #latest: Stamp | undefined

  /** The latest of all stamps: what is written now has to be later. */
  get latest(): Stamp | undefined {
    return this.#latest
  }

  get(key: string): Stamped | undefined {
    return this.#entries.get(key)
  }

  /** Writes a value, unless a later one is there. @returns whether it won */
  set(key: string, entry: Stamped): boolean {
    const current = this.#entries.get(key)
    if (current !== undefined && compareStamped(entry, current) <= 0) return false
    this.#entries.set(key, entry)
    if (this.#latest === undefined || compareStamps(entry.stamp, this.#latest) > 0) this.#latest = entry.stamp
    return true
  }

  /** Deleted ones too. */
  entries(): IterableIterator<[key: string, entry: Stamped]> {
    return this.#entries.entries()
  }

  merge(other: StampedValues): boolean {
    let isNew = false
    for (const [key, entry] of other.#entries) isNew = this.set(key, entry) || isNew
    return isNew
  }

  writeOutline(into: ByteWriter): void {
    this.write(into)
  }

  since(outline: ByteReader): StampedValues {
    const known = StampedValues.read(outline)
    const news = new StampedValues()
    for (const [key, entry] of this.#entries) {
      const theirs = known.get(key)
      if (theirs === undefined || compareStamped(entry, theirs) > 0) news.set(key, entry)
    }
    return news
  }

  write(into: ByteWriter): void {
    into.integer(this.#entries.size)
    for (const key of [...this.#entries.keys()].sort()) {
      const { stamp, value } = this.#entries.get(key) as Stamped
      into.text(key)
      writeStamp(stamp, into)
      into.byte(value === undefined ? 0 : 1)
      if (value !== undefined) writeValue(value, into)
    }
  }

  /** @throws DecodeError */
  static read(from: ByteReader): StampedValues {
    const values = new StampedValues()
    let key: string | undefined
    for (let left = from.count('keys'); left > 0; left--) {
      key = from.nextText('a key', key)
      const stamp = readStamp(from)
      values.set(key, {
        stamp,
        value: from.integer('whether there is a value', 0, 1) === 0 ? undefined : readValue(from),
      })
    }
    return values
  }
}

function compareStamped(a: Stamped, b: Stamped): number {
  const order = compareStamps(a.stamp, b.stamp)
  if (order !== 0 || a.value === b.value) return order
  if (a.value === undefined) return -1
  return b.value === undefined ? 1 : compareValues(a.value, b.value)
}
