import { hash } from 'node:crypto'
import { type ImportMark, JITTER_MS, type MapImport, type MapRecord, type MarkedEntry } from 'hearsay/unstable/admin'
import type { RedisPattern } from './redis-pattern.ts'

/** An entry that the map has for a key of Redis. */
interface Held {
  readonly entry: MarkedEntry
  /** The hash of the value, if this process has sent it. */
  readonly digest?: string
}

/**
 * What a map has from imports: the marks that it has listed, and the records that were sent since. Discard a ledger if a
 * pass fails, because the map may then lack some of those records.
 */
export class ImportLedger {
  readonly #import: MapImport
  readonly #pattern: RedisPattern
  readonly #keepsOthers: boolean
  /** The entries that this import updates and deletes, by their key in Redis. */
  readonly #held = new Map<string, Held>()
  /** The key in Redis for each imported key of the map, or null if the entry belongs to another import. */
  readonly #ids = new Map<string, string | null>()
  /** How many of the held entries were imported from another address or database. */
  foreign = 0

  /** @param keepsOthers - Whether the entries from another address or database belong to another import. */
  constructor(mapImport: MapImport, pattern: RedisPattern, keepsOthers: boolean) {
    this.#import = mapImport
    this.#pattern = pattern
    this.#keepsOthers = keepsOthers
  }

  /** Takes note of an entry that the map has listed. */
  add(entry: MarkedEntry): void {
    const { source, key: id } = entry.mark
    const isForeign = source !== this.#import.source
    const isInScope = this.#pattern.matches(Buffer.from(id)) && this.#import.leadsTo(id, entry.key)
    if (!isInScope || (isForeign && this.#keepsOthers)) return void this.#ids.set(entry.key, null)
    this.#hold({ entry })
    if (isForeign && this.#import.removalOf(entry) !== undefined) this.foreign++
  }

  /** Returns the keys of Redis for which the map has an entry. */
  ids(): Set<string> {
    return new Set(this.#held.keys())
  }

  /** Returns whether a key of the map has an entry from another key of Redis than `id`, or from another Redis. */
  isTaken(key: string, id: string): boolean {
    return this.#ids.has(key) && this.#ids.get(key) !== id
  }

  /** Returns the record, unless the map already has it. */
  write(record: MapRecord): MapRecord | undefined {
    const entry = { key: record.key, class: record.label.class, mark: record.label.imported as ImportMark }
    const digest = hash('sha256', record.value, 'binary')
    const before = this.#held.get(entry.mark.key)
    const hasMoved = Math.abs((before?.entry.mark.expiresAt ?? 0) - entry.mark.expiresAt) > JITTER_MS
    if (before?.digest === digest && !hasMoved) return undefined
    this.#hold({ entry, digest })
    return record
  }

  /**
   * Returns the record that removes the entry of a key, if the map needs one.
   * @param isGone - False if Redis still has the key, but with a value that cannot be imported.
   */
  remove(id: string, isGone: boolean): MapRecord | undefined {
    const before = this.#held.get(id)
    this.#held.delete(id)
    if (before === undefined || this.isTaken(before.entry.key, id)) return undefined
    this.#ids.delete(before.entry.key)
    return this.#import.removalOf(before.entry, isGone)
  }

  #hold(held: Held): void {
    const { key, mark } = held.entry
    this.#held.set(mark.key, held)
    this.#ids.set(key, mark.key)
  }
}
