import { badOption, encodeUtf8 } from 'hearsay-common'
import { BackupEncoder } from '../backup/index.ts'
import { checkKey } from '../ring/index.ts'
import { FORMS, IMPORT_MARK, MAP_BACKUP, type MapRecord } from './backup-records.ts'
import { digestOf } from './protocol/removals.ts'
import { MAX_COPIED_BYTES, USES } from './protocol/shard-copy.ts'
import { signInRoleOf } from './sign-ins.ts'
import {
  authKey,
  CACHE_TTL_MS,
  GRACE_MS,
  keyvPrefix,
  keyvValue,
  sessionText,
  spaceKey,
  spaceValue,
  unstoragePrefix,
} from './stored-forms.ts'
import { countKey, fitKey } from './stores.ts'
import { NOTHING } from './wire.ts'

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
  readonly key: string
  readonly digest: number
  readonly expiresAt: number
  readonly isSession: boolean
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
    const { key, expiresAt } = record
    const digest = digestOf(record.value)
    const previous = this.#sent.get(imported.id)
    if (previous?.digest === digest && !(Math.abs(previous.expiresAt - expiresAt) > JITTER_MS)) {
      previous.isSeen = true
      return undefined
    }
    this.#sent.set(imported.id, { key, digest, expiresAt, isSession: this.#isSession(record), isSeen: true })
    return { ...record, previous }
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

  /** Returns the record for a key that is gone. A key that has only expired has none, because the map may have renewed it. */
  remove(id: string): MapRecord | undefined {
    const previous = this.#sent?.get(id)
    const graceMs = this.#kind === 'session' ? GRACE_MS : 0
    this.#sent?.delete(id)
    if (previous === undefined || previous.expiresAt - graceMs < this.#clock.now() + JITTER_MS) return undefined
    const { key, expiresAt, isSession } = previous
    const form = isSession ? FORMS.logout : FORMS.deleted
    return { key, form, value: NOTHING, use: USES.kept, expiresAt, version: 0, origin: 0, previous }
  }

  /**
   * Encodes pages of records as the chunks of a backup of the map `name`.
   * @param source - Names the imported keys, if the pages have all of them. The map then recognizes a repeated import.
   */
  async *encode(
    name: string,
    pages: AsyncIterable<readonly MapRecord[]> | Iterable<readonly MapRecord[]>,
    source?: string,
  ): AsyncGenerator<Uint8Array, void> {
    const encoder = new BackupEncoder(MAP_BACKUP)
    const details = source === undefined ? '' : IMPORT_MARK + digestOf(encodeUtf8(source))
    yield encoder.header({ name, createdAt: this.#clock.now(), expectedRecords: 0, details })
    for await (const page of pages) yield encoder.page(page)
    yield encoder.trailer()
  }

  #isSession({ key, form, value }: MapRecord): boolean {
    if (this.#kind !== 'better-auth' && this.#kind !== 'unstorage') return this.#kind === 'session'
    const text = UTF8.decode(value)
    return signInRoleOf(key, form === FORMS.json ? JSON.parse(text) : text) === 'session'
  }
}

function convert(kind: ImportKind, { prefix, key, value, expiresAt }: ImportedKey, clock: ImportClock): MapRecord {
  const record = (name: string, form: number, stored: Uint8Array | string, use: number, end = expiresAt): MapRecord => {
    const bytes = typeof stored === 'string' ? encodeUtf8(stored) : stored
    checkKey(name)
    checkSize(bytes)
    return { key: name, form, value: bytes, use, expiresAt: end, version: 0, origin: 0 }
  }
  checkSize(value)
  if (kind === 'bytes') return record(prefix + key, FORMS.bytes, value, USES.kept)
  const text = attempt(() => UTF8.decode(value), 'its value is not UTF-8')
  // A fixed time, so that such a key does not look changed at each reading.
  const evictableUntil = expiresAt === Infinity ? CACHE_TTL_MS : expiresAt
  const count = (name: string): MapRecord =>
    record(name, FORMS.json, String(Number(text)), expiresAt < Infinity ? USES.count : USES.kept)
  const item = (fullKey: string): MapRecord => {
    const name = spaceKey(fullKey)
    const stored = spaceValue(name, fullKey, text)
    return stored === text
      ? record(name, FORMS.text, text, USES.kept)
      : record(name, FORMS.json, JSON.stringify(stored), USES.kept)
  }
  switch (kind) {
    case 'text':
      return record(prefix + key, FORMS.text, text, USES.kept)
    case 'json':
      return record(prefix + key, FORMS.json, JSON.stringify(parseExactly(text)), USES.kept)
    case 'count':
      if (!COUNT.test(text)) throw badOption('its value is not a count')
      return count(countKey(prefix, key))
    case 'unstorage':
      return item(unstoragePrefix(prefix) + key)
    case 'better-auth':
      // Only the key of a rate limit has a `|`. Other numbers, such as the time of a revocation, must never be evicted.
      return key.includes('|') && COUNT.test(text)
        ? count(spaceKey(prefix + authKey(key)))
        : item(prefix + authKey(key))
    case 'keyv':
      return record(keyvPrefix(prefix) + fitKey(key), FORMS.text, keyvValue(key, text) as string, USES.kept)
    case 'cache':
      return record(
        keyvPrefix(prefix) + fitKey(key),
        FORMS.text,
        keyvValue(key, text) as string,
        USES.unused,
        evictableUntil,
      )
    case 'session': {
      const session = attempt(
        () => JSON.parse(text) as { cookie?: { expires?: string } | null } | null,
        'its value is not JSON',
      )
      if (typeof session?.cookie !== 'object' || session.cookie === null) throw badOption('its value is not a session')
      const endsAt = (expiresAt === Infinity && clock.parse(session.cookie.expires ?? '')) || evictableUntil
      const stored = attempt(() => sessionText(fitKey(key), key, session as object), 'its value is not a session')
      return record(fitKey(key), FORMS.text, stored, USES.used, endsAt + GRACE_MS)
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
