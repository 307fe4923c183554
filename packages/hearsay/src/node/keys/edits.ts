import { HearsayError } from '../errors.ts'
import { fingerprint, hasKey } from '../keyring.ts'

/** Each packet under an unknown key is tried with every key of the ring, so it must not grow for ever. Our choice. */
export const MAX_KEYS = 12

/** What is to become of a ring, its primary key first. @throws HearsayError if that must not be */
export type Edit = (keys: readonly Uint8Array[]) => readonly Uint8Array[]

/** Adds a key, by which packets can be read from then on. */
export function installing(key: Uint8Array): Edit {
  return (keys) => {
    if (hasKey(keys, key)) return keys
    if (keys.length < MAX_KEYS) return [...keys, key]
    throw new HearsayError('ERR_BAD_KEY', `the ring has ${keys.length} keys already: remove one that nobody uses`)
  }
}

/** Makes a key that is there the one that encrypts. */
export function using(key: Uint8Array): Edit {
  return (keys) => {
    if (hasKey(keys, key)) return [key, ...without(keys, key)]
    throw new HearsayError('ERR_BAD_KEY', `key ${fingerprint(key)} is not in the ring: install it first`)
  }
}

/** Takes a key away; one that is not there is no fault, as with Serf. */
export function removing(key: Uint8Array): Edit {
  return (keys) => {
    if (!hasKey(keys.slice(0, 1), key)) return without(keys, key)
    throw new HearsayError('ERR_KEY_IN_USE', `key ${fingerprint(key)} is the one that encrypts: use another one first`)
  }
}

function without(keys: readonly Uint8Array[], key: Uint8Array): readonly Uint8Array[] {
  return keys.filter((other) => !hasKey([other], key))
}
