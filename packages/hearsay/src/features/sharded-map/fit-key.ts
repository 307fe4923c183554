/** Turns the names that libraries and their clients choose into keys and numbers that fit in a map. */
import { hasLoneSurrogate, toHex } from 'hearsay-common'
import { sha256 } from '../../core/sha256.ts'
import { SEPARATOR } from './protocol/eviction-order.ts'

/** The prefix of a hashed key. A key is replaced by its hash if it does not fit in a map. */
export const HASHED = 'sha256:'

/** A prefix and a key of these lengths, in UTF-16 code units, always fit in a map's key together. */
const MAX_LENGTH = { prefix: 100, key: 230 } as const

/**
 * Turns any string into a valid key, by hashing it if necessary. Clients can choose the strings, so two different
 * strings must never give the same key.
 */
export function fitKey(key: string): string {
  return key.length > MAX_LENGTH.key || key.startsWith(HASHED) || hasLoneSurrogate(key) ? hashOf(key) : key
}

/** Like {@link fitKey}, for a text that goes before a key. */
export function fitPrefix(prefix: string): string {
  return prefix.length > MAX_LENGTH.prefix ? hashOf(prefix) : fitKey(prefix)
}

/** Turns the name that a library has given to a generation of a session into a number above 0. */
export function generationOf(name: string): number {
  return 1 + Number.parseInt(hashOf(name).slice(-13), 16)
}

/** Returns the key of a limiter's count. */
export function countKey(prefix: string, key: string): string {
  return (prefix === '' ? '' : fitPrefix(prefix) + SEPARATOR) + (key.includes(SEPARATOR) ? hashOf(key) : fitKey(key))
}

function hashOf(text: string): string {
  const bytes = new Uint8Array(2 * text.length)
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i)
    bytes[2 * i] = unit
    bytes[2 * i + 1] = unit >> 8
  }
  return HASHED + toHex(sha256(bytes))
}
