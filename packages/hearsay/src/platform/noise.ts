import {
  type CipherGCM,
  type CipherGCMTypes,
  createCipheriv,
  createDecipheriv,
  createHash,
  createHmac,
  createPublicKey,
  type DecipherGCM,
  diffieHellman,
  generateKeyPairSync,
  type KeyObject,
} from 'node:crypto'
import { plainView } from 'hearsay-common/node'
import type { Handshake, RecordCipher } from '../host/host.ts'

// Section numbers and one-letter names are those of the Noise Protocol Framework, revision 34.

/** The protocol name. It is exactly 32 bytes long, so it is used directly as the initial hash (section 5.2). */
const PROTOCOL_NAME = 'Noise_NNpsk0_25519_AESGCM_SHA256'
const DH_BYTES = 32
const TAG_BYTES = 16
/** Each direction of a connection changes its key after this many ciphertext bytes. See docs/internals/design.md#a-cluster-has-a-name. */
const REKEY_BYTES = 2 ** 30
/**
 * A busy connection creates this many ciphers at once. Between single messages, OpenSSL's code leaves the CPU's caches,
 * so the first cipher costs several times as much as each further one.
 */
const CIPHER_BATCH = 8
const EMPTY = new Uint8Array(0)

/** An X25519 key pair. */
export interface KeyPair {
  readonly publicKey: KeyObject
  readonly privateKey: KeyObject
}

/**
 * One side of the `NNpsk0` handshake (sections 5.3 and 9):
 *
 *     -> psk, e
 *     <- e, ee
 */
export class NoiseHandshake implements Handshake {
  readonly #isInitiator: boolean
  #keyPair: KeyPair | undefined
  #re: Uint8Array = EMPTY
  #h: Uint8Array = Buffer.from(PROTOCOL_NAME)
  #ck: Uint8Array = this.#h
  #cipher: CipherState

  /** @param e - The ephemeral key pair. Pass it only to check test vectors. */
  constructor(role: 'initiator' | 'responder', psk: Uint8Array, prologue: Uint8Array, e?: KeyPair) {
    this.#isInitiator = role === 'initiator'
    this.#keyPair = e
    this.#mixHash(prologue)
    const [ck, tempH, tempK] = hkdf(this.#ck, psk) // the token "psk": MixKeyAndHash
    this.#ck = ck
    this.#mixHash(tempH)
    this.#cipher = new CipherState(tempK)
  }

  get hash(): Uint8Array {
    return this.#h
  }

  write(payload: Uint8Array = EMPTY): Uint8Array {
    const e = this.#e.publicKey.export({ format: 'der', type: 'spki' }).subarray(-DH_BYTES)
    this.#mixEphemeral(e)
    if (!this.#isInitiator) this.#mixKey(dh(this.#e, this.#re))
    const ciphertext = Buffer.concat(this.#cipher.encryptWithAd(this.#h, payload))
    this.#mixHash(ciphertext)
    return plainView(Buffer.concat([e, ciphertext]))
  }

  read(message: Uint8Array): boolean {
    if (message.length < DH_BYTES + TAG_BYTES) return false
    this.#re = message.subarray(0, DH_BYTES)
    this.#mixEphemeral(this.#re)
    if (this.#isInitiator) this.#mixKey(dh(this.#e, this.#re))
    const ciphertext = message.subarray(DH_BYTES)
    if (this.#cipher.decryptWithAd(this.#h, ciphertext) === undefined) return false
    this.#mixHash(ciphertext)
    return true
  }

  split(): RecordCipher {
    const [k1, k2] = hkdf(this.#ck, EMPTY)
    const sending = new CipherState(this.#isInitiator ? k1 : k2)
    const receiving = new CipherState(this.#isInitiator ? k2 : k1)
    return {
      encrypt: (plain) => sending.encryptWithAd(EMPTY, plain),
      decrypt: (record) => receiving.decryptWithAd(EMPTY, record),
    }
  }

  /**
   * The ephemeral key pair. Generating it is expensive, so it is created on first use. A peer without the pre-shared
   * key cannot trigger that work.
   */
  get #e(): KeyPair {
    this.#keyPair ??= generateKeyPairSync('x25519')
    return this.#keyPair
  }

  /**
   * Processes the Noise token "e". In a handshake with a pre-shared key, this token also calls MixKey (section 9.2).
   */
  #mixEphemeral(publicKey: Uint8Array): void {
    this.#mixHash(publicKey)
    this.#mixKey(publicKey)
  }

  #mixHash(data: Uint8Array): void {
    this.#h = createHash('sha256').update(this.#h).update(data).digest()
  }

  #mixKey(input: Uint8Array): void {
    const [ck, tempK] = hkdf(this.#ck, input)
    this.#ck = ck
    this.#cipher = new CipherState(tempK)
  }
}

/** AES-256-GCM with a counter as the nonce (sections 5.1 and 12.4). */
class CipherState {
  #k: Uint8Array
  /** The nonce for the next record. Its last bytes are the record counter. */
  readonly #nonce = new Uint8Array(12)
  /** The unused ciphers for the next nonces, last first. A state either encrypts or decrypts. */
  #ciphers: (CipherGCM | DecipherGCM)[] = []
  #records = 0
  #bytes = 0

  constructor(k: Uint8Array) {
    this.#k = k
  }

  encryptWithAd(ad: Uint8Array, plain: Uint8Array): readonly Uint8Array[] {
    const cipher = this.#next<CipherGCM>(createCipheriv)
    if (ad.length > 0) cipher.setAAD(ad)
    this.#count(plain.length + TAG_BYTES)
    const encrypted = plainView(cipher.update(plain))
    cipher.final()
    return [encrypted, plainView(cipher.getAuthTag())]
  }

  decryptWithAd(ad: Uint8Array, ciphertext: Uint8Array): Uint8Array | undefined {
    if (ciphertext.length < TAG_BYTES) return undefined
    const decipher = this.#next<DecipherGCM>(createDecipheriv)
    if (ad.length > 0) decipher.setAAD(ad)
    decipher.setAuthTag(ciphertext.subarray(-TAG_BYTES))
    const plain = decipher.update(ciphertext.subarray(0, -TAG_BYTES))
    try {
      decipher.final()
    } catch {
      this.#ciphers = [] // the nonce does not advance
      return undefined
    }
    this.#count(ciphertext.length)
    return plainView(plain)
  }

  /** Returns the cipher for the current nonce. */
  #next<C extends CipherGCM | DecipherGCM>(create: (name: CipherGCMTypes, key: Uint8Array, iv: Uint8Array) => C): C {
    if (this.#records++ < 4 * CIPHER_BATCH) return create('aes-256-gcm', this.#k, this.#nonce)
    if (this.#ciphers.length === 0) {
      const nonce = this.#nonce.slice()
      for (let i = 0; i < CIPHER_BATCH; i++, increment(nonce))
        this.#ciphers.unshift(create('aes-256-gcm', this.#k, nonce))
    }
    return this.#ciphers.pop() as C
  }

  /**
   * Counts a record's bytes, and changes the key every `REKEY_BYTES` bytes (Rekey, sections 4.2 and 11.3). Both sides
   * count the same bytes, so they change keys after the same record.
   */
  #count(bytes: number): void {
    increment(this.#nonce)
    this.#bytes += bytes
    if (this.#bytes < REKEY_BYTES) return
    this.#bytes = 0
    this.#ciphers = []
    this.#k = createCipheriv('aes-256-gcm', this.#k, Buffer.alloc(12).fill(0xff, 4)).update(new Uint8Array(32))
  }
}

/** Adds one to a big-endian counter. */
export function increment(counter: Uint8Array): void {
  for (let i = counter.length - 1; i >= 0; i--) {
    counter[i] = (counter[i] as number) + 1
    if (counter[i] !== 0) break
  }
}

/**
 * Computes an X25519 shared secret. Returns all zeros for an invalid public key, as section 12.1 of the Noise
 * specification recommends.
 */
function dh({ privateKey }: KeyPair, remote: Uint8Array): Uint8Array {
  const key = { kty: 'OKP', crv: 'X25519', x: Buffer.from(remote).toString('base64url') }
  const publicKey = createPublicKey({ key, format: 'jwk' })
  try {
    return diffieHellman({ privateKey, publicKey })
  } catch {
    return new Uint8Array(DH_BYTES) // OpenSSL refuses to return this result
  }
}

/** HKDF with three outputs (section 4.3). */
function hkdf(chainingKey: Uint8Array, input: Uint8Array): readonly [Uint8Array, Uint8Array, Uint8Array] {
  const tempKey = createHmac('sha256', chainingKey).update(input).digest()
  const expand = (previous: Uint8Array, index: number): Uint8Array =>
    createHmac('sha256', tempKey).update(previous).update(Uint8Array.of(index)).digest()
  const output1 = expand(EMPTY, 1)
  const output2 = expand(output1, 2)
  return [output1, output2, expand(output2, 3)]
}
