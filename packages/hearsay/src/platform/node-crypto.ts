import {
  type CipherGCMTypes,
  createCipheriv,
  createDecipheriv,
  createPrivateKey,
  createPublicKey,
  hash,
  randomFillSync,
  sign,
  verify,
} from 'node:crypto'
import { plainView } from 'hearsay-common/node'
import { type HostCrypto, SIGNING_KEY_BYTES, type SigningKey, type Verifier } from '../host/host.ts'
import { increment, NoiseHandshake } from './noise.ts'

const NONCE_BYTES = 12
const TAG_BYTES = 16
/** memberlist's current encryption version, which has no padding. */
const VERSION = 1
const HEADER_BYTES = 1 + NONCE_BYTES

/** The bytes that precede an Ed25519 private key in PKCS #8 (RFC 8410). */
const PKCS8_PREFIX = '302e020100300506032b657004220420'

const ALGORITHMS: Readonly<Record<number, CipherGCMTypes>> = { 16: 'aes-128-gcm', 24: 'aes-192-gcm', 32: 'aes-256-gcm' }

/** The cryptographic primitives of `node:crypto`. */
export class NodeCrypto implements HostCrypto {
  /**
   * The nonce counter, which starts at a random value. A counter is far less likely to repeat than random nonces are.
   * See docs/internals/design.md#a-cluster-has-a-name.
   */
  readonly #nonce = this.randomBytes(NONCE_BYTES)

  randomBytes(length: number): Uint8Array {
    return randomFillSync(new Uint8Array(length))
  }

  encrypt(key: Uint8Array, plain: Uint8Array, aad: Uint8Array): Uint8Array {
    const nonce = this.#nonce
    const cipher = createCipheriv(algorithmFor(key), key, nonce)
    cipher.setAAD(aad)
    const encrypted = Buffer.allocUnsafe(HEADER_BYTES + plain.length + TAG_BYTES)
    encrypted[0] = VERSION
    encrypted.set(nonce, 1)
    increment(nonce)
    encrypted.set(cipher.update(plain), HEADER_BYTES)
    cipher.final()
    encrypted.set(cipher.getAuthTag(), encrypted.length - TAG_BYTES)
    return plainView(encrypted)
  }

  decrypt(key: Uint8Array, encrypted: Uint8Array, aad: Uint8Array): Uint8Array | undefined {
    if (encrypted.length < HEADER_BYTES + TAG_BYTES) return undefined
    const decipher = createDecipheriv(algorithmFor(key), key, encrypted.subarray(1, HEADER_BYTES))
    decipher.setAAD(aad)
    decipher.setAuthTag(encrypted.subarray(-TAG_BYTES))
    const plain = decipher.update(encrypted.subarray(HEADER_BYTES, -TAG_BYTES))
    try {
      decipher.final()
    } catch {
      return undefined // wrong key, or not a message for this cluster
    }
    return plainView(plain)
  }

  handshake(role: 'initiator' | 'responder', psk: Uint8Array, prologue: Uint8Array): NoiseHandshake {
    return new NoiseHandshake(role, psk, prologue)
  }

  hash(bytes: Uint8Array): Uint8Array {
    return nativeSha256(bytes)
  }

  signingKey(privateKey: Uint8Array): SigningKey {
    const der = Buffer.concat([Buffer.from(PKCS8_PREFIX, 'hex'), privateKey])
    const key = createPrivateKey({ key: der, format: 'der', type: 'pkcs8' })
    const publicKey = createPublicKey(key).export({ format: 'der', type: 'spki' }).subarray(-SIGNING_KEY_BYTES)
    return { publicKey: plainView(publicKey), sign: (message) => plainView(sign(null, message, key)) }
  }

  verifier(publicKey: Uint8Array): Verifier {
    const x = Buffer.from(publicKey).toString('base64url')
    const key = createPublicKey({ key: { kty: 'OKP', crv: 'Ed25519', x }, format: 'jwk' })
    return (message, signature) => verify(null, message, key, signature)
  }
}

/** Returns the SHA-256 digest. It is 10 to 30 times faster than a JavaScript implementation. */
export function nativeSha256(bytes: Uint8Array): Uint8Array {
  return plainView(hash('sha256', bytes, 'buffer'))
}

function algorithmFor(key: Uint8Array): CipherGCMTypes {
  return ALGORITHMS[key.length] as CipherGCMTypes
}
