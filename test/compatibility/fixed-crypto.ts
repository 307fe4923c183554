import { createPrivateKey, createPublicKey } from 'node:crypto'
import { NodeCrypto } from '../../packages/hearsay/src/platform/node-crypto.ts'
import { NoiseHandshake } from '../../packages/hearsay/src/platform/noise.ts'

/** The DER encoding of an X25519 private key, up to the key itself. */
const PKCS8_PREFIX = '302e020100300506032b656e04220420'

/** The real ciphers and signatures, with constants in place of nonces and ephemeral keys, so that bytes can be compared. */
export class FixedCrypto extends NodeCrypto {
  override randomBytes(length: number): Uint8Array {
    return new Uint8Array(length).fill(7)
  }

  /** A new instance has not advanced its nonce. */
  override encrypt(...args: Parameters<NodeCrypto['encrypt']>): Uint8Array {
    return NodeCrypto.prototype.encrypt.apply(new FixedCrypto(), args)
  }

  override handshake(role: 'initiator' | 'responder', psk: Uint8Array, prologue: Uint8Array): NoiseHandshake {
    const key = Buffer.concat([Buffer.from(PKCS8_PREFIX, 'hex'), Buffer.alloc(32, role)])
    const privateKey = createPrivateKey({ key, format: 'der', type: 'pkcs8' })
    return new NoiseHandshake(role, psk, prologue, { privateKey, publicKey: createPublicKey(privateKey) })
  }
}
