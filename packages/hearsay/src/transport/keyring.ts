import { hmac } from '@noble/hashes/hmac.js'
import { sha256 as sha256Hash } from '@noble/hashes/sha2.js'
import { encodeUtf8, HearsayError, hideProperties, isUint8Array, sameBytes, toHex, unquote } from 'hearsay-common'
import { unpadPkcs7, type WireCipher } from '../codec/index.ts'
import { sha256 } from '../core/sha256.ts'
import type { Host } from '../host/host.ts'

/** The current version of memberlist's encryption format. This version uses no padding. */
const VERSION = 1
/** The bytes that encryption adds: the version byte, the nonce and the authentication tag. */
const OVERHEAD = 1 + 12 + 16
const KEY_LENGTHS = [16, 24, 32]

/** How long a removed key can still decrypt in-flight traffic. This is long enough for a slow stream to finish. */
const LINGER_MS = 10_000

/** An encryption key, as base64 or raw bytes. */
export type KeyInput = string | Uint8Array

/**
 * The cluster's encryption keys. The first key is used to encrypt, and any key can be used to decrypt. This allows
 * rotation without downtime. Uses AES-GCM, as memberlist does.
 */
export class Keyring implements WireCipher {
  readonly overhead: number = OVERHEAD
  /** Called each time a message is encrypted with the primary key. */
  onEncrypt: (() => void) | undefined
  readonly #host: Pick<Host, 'crypto' | 'now'>
  readonly #listeners: (() => void)[] = []
  #keys: readonly Uint8Array[]
  /** Recently removed keys that are still used for decryption. Each has an expiry time. */
  #lingering: readonly { readonly key: Uint8Array; readonly until: number }[] = []
  #lastDecryptionKey: Uint8Array | undefined

  static {
    hideProperties(Keyring.prototype, 'keys', 'decryptionKeys', 'lastDecryptionKey')
  }

  /** @param keys - Keys from {@link parseKey}, primary first. If there are none, call `replace` before encrypting. */
  constructor(keys: readonly Uint8Array[], host: Pick<Host, 'crypto' | 'now'>) {
    this.#keys = keys
    this.#host = host
  }

  /** The secret keys, primary first. */
  get keys(): readonly Uint8Array[] {
    return this.#keys
  }

  /** The decryption keys: the installed keys, followed by recently removed keys. */
  get decryptionKeys(): readonly Uint8Array[] {
    return this.#decryptionKeys()
  }

  #decryptionKeys(): readonly Uint8Array[] {
    if (this.#lingering.length === 0) return this.#keys
    const now = this.#host.now()
    this.#lingering = this.#lingering.filter(({ until }) => until > now)
    return [...this.#keys, ...this.#lingering.map(({ key }) => key)]
  }

  /** The key fingerprints, primary first. Safe to log. */
  get fingerprints(): readonly string[] {
    return this.#keys.map(fingerprint)
  }

  /** The key that decrypted the most recent message. */
  get lastDecryptionKey(): Uint8Array | undefined {
    return this.#lastDecryptionKey
  }

  /** A cipher for the response to the last decrypted message. It uses the key that decrypted that message. */
  get responseCipher(): WireCipher {
    const key = this.#lastDecryptionKey
    return key === undefined || key === this.#keys[0] ? this : new Keyring([key], this.#host)
  }

  /** Replaces the keys. Removed keys can still be used to decrypt for another `lingerMs` (default: 10 seconds). */
  replace(keys: readonly Uint8Array[], lingerMs: number = LINGER_MS): void {
    const until = this.#host.now() + lingerMs
    const removed = this.#keys.filter((key) => !hasKey(keys, key)).map((key) => ({ key, until }))
    this.#lingering = [...this.#lingering.filter(({ key }) => !hasKey(keys, key)), ...removed]
    this.#keys = keys
    for (const listener of this.#listeners) listener()
  }

  /** Calls `listener` after each {@link replace}. */
  onChange(listener: () => void): void {
    this.#listeners.push(listener)
  }

  /** Derives a secret for `purpose` from each key with {@link deriveSecret}. The primary key's secret comes first. */
  secretsFor(purpose: string): Uint8Array[] {
    return this.#keys.map((key) => deriveSecret(key, purpose))
  }

  encrypt(plain: Uint8Array, aad: Uint8Array): Uint8Array {
    this.onEncrypt?.()
    return this.#host.crypto.encrypt(this.#keys[0] as Uint8Array, plain, aad)
  }

  decrypt(ciphertext: Uint8Array, aad: Uint8Array): Uint8Array | undefined {
    const version = ciphertext[0] as number
    if (version > VERSION || ciphertext.length < OVERHEAD) return undefined
    for (const key of this.#decryptionKeys()) {
      const plain = this.#host.crypto.decrypt(key, ciphertext, aad)
      if (plain === undefined) continue
      this.#lastDecryptionKey = key
      return version === 0 ? unpadPkcs7(plain) : plain
    }
    return undefined
  }
}

/** Derives a 32-byte secret for `purpose` from a key, with HMAC-SHA256. The secret does not reveal the key. */
export function deriveSecret(key: Uint8Array, purpose: string): Uint8Array {
  return hmac(sha256Hash, key, encodeUtf8(purpose))
}

/** Returns whether `keys` contains `key`. */
export function hasKey(keys: readonly Uint8Array[], key: Uint8Array): boolean {
  return keys.some((other) => sameBytes(other, key))
}

/** Returns a key's short identifier. The identifier does not reveal the key. */
export function fingerprint(key: Uint8Array): string {
  return toHex(sha256(key).subarray(0, 4))
}

/**
 * Returns the raw bytes of a key.
 *
 * @throws {HearsayError} `ERR_BAD_KEY` unless the key is 16, 24 or 32 bytes long.
 */
export function parseKey(input: KeyInput): Uint8Array {
  if (typeof input !== 'string' && !isUint8Array(input))
    throw new HearsayError('ERR_BAD_KEY', `a key must be a base64 string or a Uint8Array, got ${typeof input}`)
  const key = typeof input === 'string' ? parseBase64(unquote(input)) : Uint8Array.from(input)
  if (!KEY_LENGTHS.includes(key.length)) {
    throw new HearsayError(
      'ERR_BAD_KEY',
      `key is ${key.length} bytes, but must be 16, 24 or 32 (before base64 encoding)`,
    )
  }
  return key
}

function parseBase64(text: string): Uint8Array {
  const digits = /^([A-Za-z0-9+/]+)={0,2}$/.exec(text)?.[1]
  if (digits === undefined || digits.length % 4 === 1) {
    throw new HearsayError('ERR_BAD_KEY', 'key is not valid base64; generate one with: openssl rand -base64 32')
  }
  return Uint8Array.from(atob(digits), (character) => character.charCodeAt(0))
}
