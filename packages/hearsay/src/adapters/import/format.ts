import type { EntryClass } from '../../features/sharded-map/index.ts'

/** A value of Redis. The `items` of a hash are its fields and values, in turns. */
export type RedisValue =
  | { readonly type: 'string'; readonly bytes: Uint8Array }
  | { readonly type: 'hash' | 'list' | 'set'; readonly items: readonly Uint8Array[] }
  | { readonly type: 'large' }
  | { readonly type: 'other'; readonly name: string }

/** The ways to create a Keyv that look the same in Redis, but differ in a map. */
export type KeyvSetup = 'createKeyv-5' | 'no-key-prefix' | 'keyv-6'

/** The flags of `hearsay map import` that decide where its keys go. */
export interface ImportSettings {
  readonly fromPrefix?: string | undefined
  readonly toPrefix?: string | undefined
  readonly keyvSetup?: KeyvSetup | undefined
  /** Whether to accept a key that looks as if it had a part of the prefix left. */
  readonly force?: boolean | undefined
}

/** What an adapter would have stored for a key. */
export interface ImportedEntry {
  readonly class: EntryClass
  readonly value: unknown
  /** In milliseconds since the Unix epoch, or `Infinity`. */
  readonly expiresAt: number
  readonly generation?: number | undefined
  /** How often clients have come back for the entry, which decides when a full map evicts it. Default: 0. */
  readonly uses?: number
}

/**
 * Where a library keeps its entries in Redis, and what they become in a map. `rest` is a Redis key without the prefix. The
 * methods throw an error if a key cannot be imported. Its message does not quote the value.
 */
export interface RedisLayout {
  /** What all keys of this layout start with. */
  readonly prefix: string
  readonly takesCollections?: boolean
  /** Returns the key under which the adapter looks for the entry. */
  keyOf(rest: string): string
  entryOf(rest: string, value: RedisValue, expiresAt: number): ImportedEntry
}

/**
 * Returns the layouts that a library can have with some settings. An import takes the first whose prefix Redis has.
 * @throws {HearsayError} `ERR_BAD_OPTION` if the settings do not suit the library.
 */
export type RedisFormat = (settings: ImportSettings) => readonly [RedisLayout, ...RedisLayout[]]

/**
 * A key shows that the settings leave open where the application looks for all keys, and not only for this one.
 * @example
 * try {
 *   REDIS_FORMATS.keyv({})[0].keyOf('plan')
 * } catch (error) {
 *   if (!(error instanceof AmbiguousLayoutError)) throw error
 *   console.error(error.message) // asks for --keyv-setup
 * }
 */
export class AmbiguousLayoutError extends Error {}

/** Adds the colon that a library puts between a configured prefix and a key. */
export function withColon(prefix: string): string {
  return prefix === '' || prefix.endsWith(':') ? prefix : `${prefix}:`
}

/** Refuses a key that starts with the last colon of its prefix. An IPv6 address can start with two colons of its own. */
export function checkWholePrefix(prefix: string, rest: string): void {
  if (!prefix.endsWith(':') && /^:(?!:[^:])/.test(rest)) throw longerPrefix(`${prefix}:`)
}

/** Returns the error for a key that shows a longer prefix than the one given. */
export function longerPrefix(prefix: string): Error {
  return new Error(`its prefix is longer: pass --from-prefix "${prefix}"`)
}
