import { createHash } from 'node:crypto'
import { BackupEncoder } from '../../features/backup/index.ts'
import { checkKey } from '../../features/ring/index.ts'
import {
  type EntryClass,
  endsAtLogout,
  type ImportMark,
  JITTER_MS,
  labelOf,
  MAP_BACKUP,
  MAX_COPIED_BYTES,
  MAX_IMPORTED_KEY_LENGTH,
  type MapRecord,
} from '../../features/sharded-map/index.ts'
import { encodeValue, resolveCodec } from '../../plugin-api/codec.ts'
import type { RedisLayout, RedisValue } from './format.ts'
import { TOO_LARGE } from './redis-values.ts'

/** The largest imported value. It leaves room for what the map's codec adds. */
const MAX_VALUE_BYTES = MAX_COPIED_BYTES - 16

/** An entry of a map that an import has marked. */
export interface MarkedEntry {
  readonly key: string
  readonly class: EntryClass
  readonly mark: ImportMark
}

/**
 * Converts the keys of a Redis database to a backup, which a sharded map can restore.
 *
 * @example
 * const from = new MapImport(REDIS_FORMATS.text({ fromPrefix: 'plan:' })[0], '10.0.0.9:6379/0')
 * const record = from.recordOf('plan:asha', { type: 'string', bytes: new TextEncoder().encode('team') }, Infinity)
 * const chunks = await Array.fromAsync(from.encode('plans', [[record]]))
 */
export class MapImport {
  /** The largest value that {@link recordOf} accepts, in bytes. */
  readonly maxBytes: number = MAX_VALUE_BYTES
  /** The `source` of the marks. */
  readonly source: number
  readonly #layout: RedisLayout
  readonly #now: () => number

  /** @param database - The address and number of the database. @param now - The wall clock. */
  constructor(layout: RedisLayout, database: string, now: () => number = Date.now) {
    this.source = createHash('sha256').update(database).digest().readUIntBE(0, 6)
    this.#layout = layout
    this.#now = now
  }

  /** Whether {@link recordOf} accepts hashes, lists and sets. */
  get takesCollections(): boolean {
    return this.#layout.takesCollections === true
  }

  /**
   * Returns the record for a key of Redis.
   * @throws {Error} If the key cannot be imported. The message does not quote the value.
   */
  recordOf(id: string, value: RedisValue, expiresAt: number): MapRecord {
    if (id.length > MAX_IMPORTED_KEY_LENGTH) throw new Error(`its name has over ${MAX_IMPORTED_KEY_LENGTH} characters`)
    const key = this.#keyOf(id)
    const entry = this.#layout.entryOf(id.slice(this.#layout.prefix.length), value, expiresAt)
    const bytes = encodeValue(resolveCodec('structured'), entry.value)
    if (bytes.length > MAX_VALUE_BYTES) throw new Error(TOO_LARGE)
    const mark: ImportMark = { source: this.source, key: id, expiresAt, state: 'imported' }
    const label = labelOf(entry.class, entry.generation, false, mark)
    return {
      key,
      label,
      uses: entry.uses ?? 0,
      value: bytes.slice(),
      expiresAt: entry.expiresAt,
      version: 0,
      origin: 0,
    }
  }

  /**
   * Returns the record that removes an entry, or undefined if the entry stays. The entry of a key that has only expired
   * stays, because it expires by itself unless the application has renewed it.
   *
   * @param isGone - False if Redis still has the key, with a value that cannot be imported. That is no logout.
   */
  removalOf({ key, class: entryClass, mark }: MarkedEntry, isGone = true): MapRecord | undefined {
    const isLogout = isGone && endsAtLogout(entryClass)
    if (mark.expiresAt < this.#now() + JITTER_MS || (!isLogout && mark.state === 'changed')) return undefined
    const label = labelOf(isLogout ? 'logout' : 'deleted', 0, false, {
      ...mark,
      source: this.source,
      state: 'imported',
    })
    return { key, label, uses: 0, value: new Uint8Array(0), expiresAt: mark.expiresAt, version: 0, origin: 0 }
  }

  /** Returns whether this import writes a key of Redis to the given key of the map. */
  leadsTo(id: string, key: string): boolean {
    try {
      return this.#keyOf(id) === key
    } catch {
      return false
    }
  }

  /** Encodes pages of records as the chunks of a backup of the map `name`. */
  async *encode(
    name: string,
    pages: AsyncIterable<readonly MapRecord[]> | Iterable<readonly MapRecord[]>,
  ): AsyncGenerator<Uint8Array, void> {
    const encoder = new BackupEncoder(MAP_BACKUP)
    const details = { codec: 'structured', kind: 'import' } as const
    yield encoder.header({ name, createdAt: this.#now(), expectedRecords: 0, details })
    for await (const page of pages) yield encoder.page(page)
    yield encoder.trailer()
  }

  #keyOf(id: string): string {
    const { prefix } = this.#layout
    if (!id.startsWith(prefix)) throw new Error(`it lacks the prefix "${prefix}": set --from-prefix`)
    const key = this.#layout.keyOf(id.slice(prefix.length))
    checkKey(key)
    return key
  }
}
