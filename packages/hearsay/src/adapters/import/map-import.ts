import { badOption } from 'hearsay-common'
import { BackupEncoder } from '../../features/backup/index.ts'
import { checkKey } from '../../features/ring/index.ts'
import {
  countKey,
  type EntryClass,
  fitKey,
  type ImportMark,
  isSession,
  labelOf,
  MAP_BACKUP,
  MAX_COPIED_BYTES,
  type MapRecord,
  usesOf,
} from '../../features/sharded-map/index.ts'
import { encodeValue, resolveCodec } from '../../plugin-api/codec.ts'
import { authClass, authKey } from '../better-auth/stored-form.ts'
import {
  classOf,
  GRACE_MS,
  generationFor,
  METADATA,
  type StorableSession,
  sessionText,
} from '../express-session/stored-form.ts'
import { spaceKey, spaceValue } from '../key-value/stored-form.ts'
import { keyvPrefix, keyvValue } from '../keyv/stored-form.ts'
import { unstorageClass, unstoragePrefix } from '../unstorage/stored-form.ts'

/** The largest imported value. It leaves room for what a codec adds. */
const MAX_VALUE_BYTES = MAX_COPIED_BYTES - 16
/** Two readings of one expiry time differ by less than this. */
const JITTER_MS = 1000
const COUNT = /^-?\d{1,15}$/
const UTF8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })

/** What the imported values are for: one of the adapters, or the map's own methods. */
export type ImportKind =
  | 'session'
  | 'count'
  | 'keyv'
  | 'cache'
  | 'unstorage'
  | 'better-auth'
  | 'text'
  | 'json'
  | 'bytes'

/** A key of another database. */
export interface ImportedKey {
  /** The key as the other database names it. */
  readonly id: string
  /** The limiter's prefix, Keyv's namespace, unstorage's base, or a text that goes before the key. Sessions have none. */
  readonly prefix: string
  /** The key as the application names it. */
  readonly key: string
  readonly value: Uint8Array
  /** In milliseconds since the Unix epoch, or `Infinity`. */
  readonly expiresAt: number
}

/** The wall clock, for which the caller passes `Date`. */
export type ImportClock = Pick<DateConstructor, 'now' | 'parse'>

/** What an import has last sent for a key. */
interface Sent {
  readonly record: MapRecord
  isSeen: boolean
}

/**
 * Converts the keys of another database to a backup, which a sharded map can restore.
 *
 * @example
 * const from = new MapImport('text', { follows: false, clock: Date })
 * const value = new TextEncoder().encode('team')
 * const record = from.add({ id: 'plan:asha', prefix: '', key: 'asha', value, expiresAt: Infinity })
 * const chunks = await Array.fromAsync(from.encode('plans', [record ? [record] : []]))
 */
export class MapImport {
  /** The largest value that {@link add} accepts, in bytes. */
  readonly maxBytes: number = MAX_VALUE_BYTES
  readonly #kind: ImportKind
  readonly #clock: ImportClock
  readonly #sent: Map<string, Sent> | undefined

  /** @param options - With `follows`, the import remembers its keys, so that further backups have only their changes. */
  constructor(kind: ImportKind, { follows, clock }: { readonly follows: boolean; readonly clock: ImportClock }) {
    this.#clock = clock
    this.#kind = kind
    this.#sent = follows ? new Map() : undefined
  }

  /**
   * Returns the record for a key, or undefined if the key is unchanged.
   * @throws {HearsayError} `ERR_BAD_OPTION` or `ERR_TOO_LARGE`, with a message that does not quote the value.
   */
  add(imported: ImportedKey): MapRecord | undefined {
    const record = convert(this.#kind, imported, this.#clock)
    if (this.#sent === undefined) return record
    this.#sent.set(imported.id, { record: { ...record, value: new Uint8Array(0) }, isSeen: true })
    return record
  }

  /** Returns the ids that were added once, but not since the last call. */
  unseen(): string[] {
    const ids: string[] = []
    for (const [id, sent] of this.#sent ?? []) {
      if (!sent.isSeen) ids.push(id)
      sent.isSeen = false
    }
    return ids
  }

  /** Returns the record for a key that is gone. */
  remove(id: string): MapRecord | undefined {
    const record = this.#sent?.get(id)?.record
    this.#sent?.delete(id)
    if (record === undefined) return undefined
    const { class: entryClass, imported } = record.label
    const hasExpired = (imported?.expiresAt ?? 0) < this.#clock.now() + JITTER_MS
    const isLogout = !hasExpired && (isSession(entryClass) || entryClass === 'credential')
    return { ...record, label: labelOf(isLogout ? 'logout' : 'deleted', 0, false, imported) }
  }

  /** Encodes pages of records as the chunks of a backup of the map `name`. */
  async *encode(
    name: string,
    pages: AsyncIterable<readonly MapRecord[]> | Iterable<readonly MapRecord[]>,
    _source?: string,
  ): AsyncGenerator<Uint8Array, void> {
    const encoder = new BackupEncoder(MAP_BACKUP)
    const details = { codec: 'structured', kind: 'import' } as const
    yield encoder.header({ name, createdAt: this.#clock.now(), expectedRecords: 0, details })
    for await (const page of pages) yield encoder.page(page)
    yield encoder.trailer()
  }
}

function convert(kind: ImportKind, { id, prefix, key, value, expiresAt }: ImportedKey, clock: ImportClock): MapRecord {
  const mark: ImportMark = { source: 0, key: id, expiresAt, state: 'imported' }
  const record = (name: string, stored: unknown, entryClass: EntryClass, generation = 0): MapRecord => {
    const bytes = encodeValue(resolveCodec('structured'), stored).slice()
    checkKey(name)
    checkSize(bytes)
    const label = labelOf(entryClass, generation, false, mark)
    return { key: name, label, uses: 0, value: bytes, expiresAt, version: 0, origin: 0 }
  }
  checkSize(value)
  if (kind === 'bytes') return record(prefix + key, new Uint8Array(value), 'own')
  const text = attempt(() => UTF8.decode(value), 'its value is not UTF-8')
  const count = (name: string): MapRecord => ({
    ...record(name, Number(text), expiresAt < Infinity ? 'count' : 'own'),
    uses: usesOf({ value: Number(text), isBlocked: false }),
  })
  const item = (fullKey: string, entryClass: EntryClass): MapRecord =>
    record(spaceKey(fullKey), spaceValue(spaceKey(fullKey), fullKey, text), entryClass)
  switch (kind) {
    case 'text':
      return record(prefix + key, text, 'own')
    case 'json':
      return record(prefix + key, parseExactly(text), 'own')
    case 'count':
      if (!COUNT.test(text)) throw badOption('its value is not a count')
      return count(countKey(prefix, key))
    case 'unstorage':
      return item(unstoragePrefix(prefix) + key, unstorageClass(key, text))
    case 'better-auth':
      // Only the key of a rate limit has a `|`. Other numbers, such as the time of a revocation, must never be evicted.
      return key.includes('|') && COUNT.test(text)
        ? count(spaceKey(prefix + authKey(key)))
        : item(prefix + authKey(key), authClass(key, text))
    case 'keyv':
    case 'cache':
      return record(keyvPrefix(prefix) + fitKey(key), keyvValue(key, text), kind === 'cache' ? kind : 'own')
    case 'session': {
      const session = attempt(
        () => JSON.parse(text) as (StorableSession & { cookie?: { expires?: string } | null }) | null,
        'its value is not JSON',
      )
      if (typeof session?.cookie !== 'object' || session.cookie === null) throw badOption('its value is not a session')
      const endsAt = (expiresAt === Infinity && clock.parse(session.cookie.expires ?? '')) || expiresAt
      const generation = attempt(() => generationFor(key, session[METADATA]?.generation), 'its value is not a session')
      const stored = record(fitKey(key), sessionText(fitKey(key), key, session), classOf(session), generation)
      return { ...stored, uses: 1, expiresAt: endsAt + GRACE_MS }
    }
  }
}

function checkSize({ length }: Uint8Array): void {
  if (length > MAX_VALUE_BYTES) throw badOption('its value is too large for a map, whose limit is 1 MiB')
}

/** Refuses a number that JavaScript would change, such as a 64-bit id. */
function parseExactly(text: string): unknown {
  let isExact = true
  const check = (_key: string, value: unknown, context?: { source?: string }): unknown => {
    const isInteger = typeof value === 'number' && /^-?\d+$/.test(context?.source ?? '')
    isExact &&= typeof value !== 'number' || (isInteger ? Number.isSafeInteger(value) : Number.isFinite(value))
    return value
  }
  const value: unknown = attempt(() => JSON.parse(text, check) as unknown, 'its value is not JSON')
  if (isExact) return value
  throw badOption('its JSON has a number that JavaScript would round')
}

/** Replaces the error, whose message may quote the value. */
function attempt<T>(action: () => T, problem: string): T {
  try {
    return action()
  } catch {
    throw badOption(problem)
  }
}
