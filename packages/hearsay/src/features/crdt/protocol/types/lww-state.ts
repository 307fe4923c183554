import type { ByteReader, ByteWriter } from 'hearsay-common'
import {
  compareValues,
  type PlainValue,
  readValue,
  sizeOfText,
  sizeOfValue,
  writeValue,
} from '../../../../codec/plain-value.ts'
import {
  compareTimestamps,
  readTimestamp,
  type HybridTimestamp,
  writeTimestamp,
} from '../../../../replication/clocks/timestamp.ts'
import type { CrdtState } from './crdt.ts'

/** The encoded size of an entry's timestamp and value flag. */
const ENTRY_BYTES = 13

/** A value and the timestamp of its write. An undefined value is a tombstone. */
export interface LwwEntry {
  readonly stamp: HybridTimestamp
  readonly value: PlainValue | undefined
}

/**
 * The state of an `LwwRegister`. If two writes have equal timestamps, a value beats a tombstone, and a larger value
 * beats a smaller one.
 */
export class LwwState implements CrdtState<LwwState> {
  readonly #entries = new Map<string, LwwEntry>()
  #latest: HybridTimestamp | undefined
  #contentBytes = 0

  /** The encoded size of the entries that have a value. */
  get contentBytes(): number {
    return this.#contentBytes
  }

  get latest(): HybridTimestamp | undefined {
    return this.#latest
  }

  get(key: string): LwwEntry | undefined {
    return this.#entries.get(key)
  }

  /** Stores the entry unless the current one wins. Returns whether it was stored. */
  set(key: string, entry: LwwEntry): boolean {
    const current = this.#entries.get(key)
    if (current !== undefined && compareEntries(entry, current) <= 0) return false
    if (current !== undefined) this.#count(key, current, -1)
    this.#count(key, entry, 1)
    this.#entries.set(key, entry)
    if (this.#latest === undefined || compareTimestamps(entry.stamp, this.#latest) > 0) this.#latest = entry.stamp
    return true
  }

  growth(delta: LwwState): number {
    let bytes = delta.#contentBytes
    for (const key of delta.#entries.keys()) {
      const current = this.#entries.get(key)
      if (current?.value !== undefined) bytes -= sizeOf(key, current)
    }
    return bytes
  }

  merge(other: LwwState): boolean {
    let isNew = false
    for (const [key, entry] of other.#entries) isNew = this.set(key, entry) || isNew
    return isNew
  }

  writeSummary(into: ByteWriter): void {
    this.write(into)
  }

  since(summary: ByteReader): LwwState {
    const known = LwwState.read(summary)
    const delta = new LwwState()
    for (const [key, entry] of this.#entries) {
      const theirs = known.get(key)
      if (theirs === undefined || compareEntries(entry, theirs) > 0) delta.set(key, entry)
    }
    return delta
  }

  write(into: ByteWriter): void {
    into.integer(this.#entries.size)
    for (const key of [...this.#entries.keys()].sort()) {
      const { stamp, value } = this.#entries.get(key) as LwwEntry
      into.text(key)
      writeTimestamp(stamp, into)
      into.byte(value === undefined ? 0 : 1)
      if (value !== undefined) writeValue(value, into)
    }
  }

  /** @throws DecodeError */
  static read(from: ByteReader): LwwState {
    const values = new LwwState()
    let key: string | undefined
    for (let left = from.count('keys'); left > 0; left--) {
      key = from.nextText('a key', key)
      const stamp = readTimestamp(from)
      values.set(key, {
        stamp,
        value: from.integer('the value flag', 0, 1) === 0 ? undefined : readValue(from),
      })
    }
    return values
  }

  #count(key: string, entry: LwwEntry, sign: number): void {
    if (entry.value !== undefined) this.#contentBytes += sign * sizeOf(key, entry)
  }
}

function sizeOf(key: string, { value }: LwwEntry): number {
  return sizeOfText(key) + ENTRY_BYTES + (value === undefined ? 0 : sizeOfValue(value))
}

function compareEntries(a: LwwEntry, b: LwwEntry): number {
  const order = compareTimestamps(a.stamp, b.stamp)
  if (order !== 0 || a.value === b.value) return order
  if (a.value === undefined) return -1
  return b.value === undefined ? 1 : compareValues(a.value, b.value)
}
