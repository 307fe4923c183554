/** How the adapters lay out their keys and values in a map. An import must write exactly the same. */
import { encodeUtf8, hasLoneSurrogate } from 'hearsay-common'
import { fitKey, fitPrefix, HASHED } from './stores.ts'
import { GENERATION_MARK, MAX_TTL_MS } from './wire.ts'

/**
 * How long the key of an expired session stays in the map, so that a request that was already running can still save
 * the session. Because of this delay, the store can treat a missing key as a logout, and refuse to save the session. A
 * slow request therefore cannot undo a logout.
 */
export const GRACE_MS = 300_000
/** If a session's id is too long for a key, the key is a hash, and the stored session has its id in this property. */
export const LONG_ID = 'hearsay:id'
/** The property in which `@fastify/session` 11.2 keeps a session's generation. */
export const METADATA = '__fastifySessionMetadata'
/** A map never evicts an entry that has no TTL, so a cached value without one gets this TTL of over a century. */
export const CACHE_TTL_MS: number = MAX_TTL_MS / 2
/** A key of a `KeySpace` that does not fit becomes its first characters, this mark and its hash, so that a scan by prefix finds it. */
export const LONG_KEY_MARK: string = ` ${HASHED}`

const MAX_KEY_BYTES = 1024
const HEAD = /^\P{Surrogate}{0,200}/u

/**
 * Returns the text that is stored for a session. `@fastify/session` 11.2 keeps the id when it regenerates a session, and
 * changes only the generation.
 */
export function sessionText(
  key: string,
  id: string,
  session: { readonly [METADATA]?: { readonly generation?: string } },
): string {
  const json = JSON.stringify(key.startsWith(HASHED) ? { ...session, [LONG_ID]: id } : session)
  return markOf(id, session[METADATA]?.generation) + json
}

/**
 * Returns the prefix that records a session's generation before its JSON. The first generation equals the session's id,
 * and needs no prefix.
 */
export function markOf(id: string, generation: string = id): string {
  return generation === id ? '' : GENERATION_MARK + encodeURIComponent(fitKey(generation))
}

/** Returns the prefix of a Keyv namespace. It is escaped, so that no namespace's prefix starts with another's. */
export function keyvPrefix(namespace: string): string {
  return `${fitPrefix(hasLoneSurrogate(namespace) ? namespace : encodeURIComponent(namespace))}::`
}

/** Returns what is stored for a value of Keyv. If the key has to be hashed, that includes the key. */
export function keyvValue(key: string, value: unknown): unknown {
  if (fitKey(key) === key) return value
  return typeof value === 'string' ? JSON.stringify([key, value]) : [key, value]
}

/** Returns the map's key for a key of a `KeySpace`, which includes its prefix. */
export function spaceKey(key: string): string {
  const isShort = 3 * key.length <= MAX_KEY_BYTES
  const isPlain = !key.includes(LONG_KEY_MARK) && !hasLoneSurrogate(key)
  if (isPlain && (isShort || encodeUtf8(key).length <= MAX_KEY_BYTES)) return key
  return `${headOf(key)} ${fitKey(HASHED + key)}`
}

/** Returns what a `KeySpace` stores under the map's key `name`. If that is a hash, this includes the original `key`. */
export function spaceValue(name: string, key: string, value: unknown): unknown {
  return name.includes(LONG_KEY_MARK) ? [key, value] : value
}

/** Returns the first characters of a key, which {@link spaceKey} always keeps. */
export function headOf(key: string): string {
  return HEAD.exec(key)?.[0] ?? ''
}

/** Returns the prefix of the keys under one of unstorage's bases. */
export function unstoragePrefix(base: string): string {
  const parts = base.split(/[:/\\]/).filter((part) => part !== '')
  return parts.map((part) => `${part}:`).join('')
}

/**
 * Escapes a key of Better Auth.
 *
 * A count's key is `ADDRESS|PATH`, but a full map takes the text before the last `|` for the name of a limiter. Moving
 * the `|` to the front puts all counts into one limiter, so a flood of them cannot evict the counts of other limiters.
 */
export function authKey(key: string): string {
  return key.includes('|') ? `|${key.replaceAll('%', '%25').replaceAll('|', '%7C')}` : key
}
