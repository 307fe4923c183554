import { createCipheriv, createDecipheriv, createHash, createHmac, randomFillSync } from 'node:crypto'
import type { CipherGCMTypes } from 'node:crypto'
import { type WireCipher, unpadPkcs7 } from '../codec/index.ts'
import { HearsayError } from './errors.ts'

const NONCE_BYTES = 12
const TAG_BYTES = 16
/** memberlist's current encryption version, which has no padding. */
const VERSION = 1
const OVERHEAD = 1 + NONCE_BYTES + TAG_BYTES

const ALGORITHMS: Readonly<Record<number, CipherGCMTypes>> = { 16: 'aes-128-gcm', 24: 'aes-192-gcm', 32: 'aes-256-gcm' }

/** How long a removed key still decrypts in-flight traffic. Chosen to cover a slow stream. */
const LINGER_MS = 10_000

/** An encryption key, as base64 or raw bytes. */
export type KeyInput = string | Uint8Array

/**
 * The cluster's encryption keys. The first key encrypts and all keys decrypt, which allows rotation without downtime.
 * Uses AES-GCM with a random nonce, as memberlist does.
 */
export class Keyring implements WireCipher {
  readonly overhead: number = OVERHEAD
  #keys: readonly Uint8Array[]
  /** Recently removed keys, each with the time until which it still decrypts. */
  #lingering: readonly { readonly key: Uint8Array; readonly until: number }[] = []
  #lastDecryptionKey: Uint8Array | undefined
  readonly #nonces = new NoncePool()

  /** @throws {HearsayError} `ERR_BAD_KEY` unless every key is 16, 24 or 32 bytes long. */
  constructor(keys: readonly KeyInput[]) {
    this.#keys = keys.map(parseKey)
  }

  /** The secret keys, primary first. */
  get keys(): readonly Uint8Array[] {
    return this.#keys
  }

  /** The key fingerprints, primary first. Safe to log. */
  get fingerprints(): readonly string[] {
    return this.#keys.map(fingerprint)
  }

  /** Replaces the keys. Removed keys still decrypt for a short grace period. */
  replace(keys: readonly Uint8Array[]): void {
    const until = performance.now() + LINGER_MS
    const removed = this.#keys.filter((key) => !hasKey(keys, key)).map((key) => ({ key, until }))
    this.#lingering = [...this.#lingering.filter(({ key }) => !hasKey(keys, key)), ...removed]
    this.#keys = keys
  }

  /** A cipher that encrypts with the key that decrypted the most recent message. */
  get responseCipher(): WireCipher {
    const key = this.#lastDecryptionKey
    return key === undefined || key === this.#keys[0] ? this : new Keyring([key])
  }

  /** Derives a 32-byte secret for `purpose` from each key, with HMAC-SHA256. The secrets do not reveal the keys. */
  secretsFor(purpose: string): Uint8Array[] {
    return this.#keys.map((key) => Uint8Array.from(createHmac('sha256', key).update(purpose).digest()))
  }

  encrypt(plain: Uint8Array, aad: Uint8Array): Uint8Array {
    const key = this.#keys[0] as Uint8Array
    const nonce = this.#nonces.next()
    const cipher = createCipheriv(algorithmFor(key), key, nonce)
    cipher.setAAD(aad)
    const ciphertext = Buffer.allocUnsafe(OVERHEAD + plain.length)
    ciphertext[0] = VERSION
    ciphertext.set(nonce, 1)
    ciphertext.set(cipher.update(plain), 1 + NONCE_BYTES)
    cipher.final()
    ciphertext.set(cipher.getAuthTag(), ciphertext.length - TAG_BYTES)
    return ciphertext
  }

  decrypt(ciphertext: Uint8Array, aad: Uint8Array): Uint8Array | undefined {
    const version = ciphertext[0] as number
    if (version > VERSION || ciphertext.length < OVERHEAD) return undefined
    for (const key of this.#decryptionKeys()) {
      const plain = decryptWith(key, ciphertext, aad)
      if (plain === undefined) continue
      this.#lastDecryptionKey = key
      return version === 0 ? unpadPkcs7(plain) : plain
    }
    return undefined
  }

  #decryptionKeys(): readonly Uint8Array[] {
    if (this.#lingering.length === 0) return this.#keys
    const now = performance.now()
    this.#lingering = this.#lingering.filter(({ until }) => until > now)
    return [...this.#keys, ...this.#lingering.map(({ key }) => key)]
  }
}

/** Returns whether `keys` contains `key`. */
export function hasKey(keys: readonly Uint8Array[], key: Uint8Array): boolean {
  return keys.some((other) => Buffer.compare(other, key) === 0)
}

/** Returns a short identifier for a key that does not reveal the key. */
export function fingerprint(key: Uint8Array): string {
  return createHash('sha256').update(key).digest('hex').slice(0, 8)
}

function decryptWith(key: Uint8Array, ciphertext: Uint8Array, aad: Uint8Array): Uint8Array | undefined {
  const decipher = createDecipheriv(algorithmFor(key), key, ciphertext.subarray(1, 1 + NONCE_BYTES))
  decipher.setAAD(aad)
  decipher.setAuthTag(ciphertext.subarray(ciphertext.length - TAG_BYTES))
  const plain = decipher.update(ciphertext.subarray(1 + NONCE_BYTES, ciphertext.length - TAG_BYTES))
  try {
    decipher.final()
  } catch {
    return undefined // wrong key, or not a message for this cluster
  }
  return new Uint8Array(plain.buffer, plain.byteOffset, plain.length) // not a Buffer, whose slice() shares memory
}

function algorithmFor(key: Uint8Array): CipherGCMTypes {
  return ALGORITHMS[key.length] as CipherGCMTypes
}

/**
 * Returns the raw bytes of a key.
 *
 * @throws {HearsayError} `ERR_BAD_KEY` unless the key is 16, 24 or 32 bytes long.
 */
export function parseKey(input: KeyInput): Uint8Array {
  const key = typeof input === 'string' ? parseBase64(input) : Uint8Array.from(input)
  if (ALGORITHMS[key.length] === undefined) {
    throw new HearsayError(
      'ERR_BAD_KEY',
      `key is ${key.length} bytes, but must be 16, 24 or 32 (before base64 encoding)`,
    )
  }
  return key
}

function parseBase64(text: string): Uint8Array {
  if (!/^[A-Za-z0-9+/]+={0,2}$/.test(text.trim())) {
    throw new HearsayError('ERR_BAD_KEY', 'key is not valid base64; generate one with: openssl rand -base64 32')
  }
  return Buffer.from(text.trim(), 'base64')
}

/** Generates random nonces in bulk, because a system call per packet would cost more than the encryption. */
class NoncePool {
  readonly #pool = Buffer.alloc(NONCE_BYTES * 256)
  #at: number = this.#pool.length

  next(): Uint8Array {
    if (this.#at === this.#pool.length) {
      randomFillSync(this.#pool)
      this.#at = 0
    }
    this.#at += NONCE_BYTES
    return Uint8Array.prototype.slice.call(this.#pool, this.#at - NONCE_BYTES, this.#at)
  }
}
