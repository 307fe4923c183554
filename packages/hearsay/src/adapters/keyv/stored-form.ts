/** How the Keyv store lays out its entries in a map. An import must write exactly the same. */
import { hasLoneSurrogate } from 'hearsay-common'
import { fitKey, fitPrefix } from '../../features/sharded-map/index.ts'

/** Ends the namespace in each key. */
export const KEYV_SEPARATOR = '::'

/** Returns the prefix of a Keyv namespace. It is escaped, so that no namespace's prefix starts with another's. */
export function keyvPrefix(namespace: string): string {
  return fitPrefix(hasLoneSurrogate(namespace) ? namespace : encodeURIComponent(namespace)) + KEYV_SEPARATOR
}

/** Returns what is stored for a value of Keyv. If the key has to be hashed, that includes the key. */
export function keyvValue(key: string, value: unknown): unknown {
  if (fitKey(key) === key) return value
  return typeof value === 'string' ? JSON.stringify([key, value]) : [key, value]
}
