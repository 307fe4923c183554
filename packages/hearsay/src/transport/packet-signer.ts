import { encodeUtf8, RateLimiter, sameBytes, Slab, VarintReader, WireError } from 'hearsay-common'
import type { WireCipher } from '../codec/index.ts'
import { WIRE_IDS } from '../codec/memberlist/message-ids.ts'
import type { Channel, PeerId } from '../core/env.ts'
import type { Signer, Verification } from '../core/signatures.ts'
import type { Network } from '../host/network.ts'

/** The signing and verification methods that the transport needs from a node's `Trust`. */
export interface PacketSignatures {
  readonly signatureBytes: number
  hash(content: Uint8Array): Uint8Array
  sign(purpose: string, content: Uint8Array): Uint8Array
  verify(purpose: string, content: Uint8Array, signature: Uint8Array, isRepeated: boolean): Verification
}

/** The authenticated sender of a datagram, of a stream message, or of the records on a connection. */
export interface Sender {
  readonly signer: Signer
  readonly channel: Channel
  /**
   * Whether the sender signed the message for this node's address. False if NAT changed the address, or if a message
   * for another node was replayed.
   */
  readonly isForThisAddress: boolean
}

/** The size of the hash of the receiver's address. */
const RECEIVER_BYTES = 8
/** The size of a signed packet's header: the type byte and the signature length. */
const HEADER_BYTES = 3
/** The maximum size of a signature, including a certificate and the longest possible member name. */
const MAX_PACKET_SIGNATURE_BYTES = 297
/** The rate limit for sending envelopes as datagrams. Each datagram needs its own signature, which costs CPU time. */
const DATAGRAMS = { burst: 50, intervalMs: 20 }
/** A buffer allocator that all nodes in the process share. */
const slab = new Slab()

/**
 * Authenticates the direct sender of all traffic in strict mode. Each datagram and stream message is signed before
 * encryption. On a persistent connection, only the hello is signed.
 */
export class PacketSigner {
  /** The sender of the most recently decrypted datagram or stream message. */
  lastSender: Sender | undefined
  readonly #signatures: PacketSignatures
  readonly #network: Network
  readonly #ownAddress: Uint8Array
  readonly #datagrams = new RateLimiter<0>(1)

  constructor(signatures: PacketSignatures, network: Network) {
    this.#signatures = signatures
    this.#network = network
    this.#ownAddress = this.#hashAddress(network.self)
  }

  /**
   * How many bytes to leave free in a datagram. Another member may need the space if it forwards the contents with a
   * longer signature.
   */
  get reservedBytes(): number {
    return MAX_PACKET_SIGNATURE_BYTES - this.#signatures.signatureBytes
  }

  /** Returns whether the rate limit currently allows another signed datagram. */
  maySign(now: number): boolean {
    return this.#datagrams.take(0, now, DATAGRAMS)
  }

  /**
   * Returns a wrapper around `cipher`. The wrapper signs data that is sent to `to`. It rejects incoming data unless a
   * trusted member has signed it.
   */
  wrap(cipher: WireCipher, purpose: 'datagram' | 'stream', to?: PeerId): WireCipher {
    const wrapResponse = (): WireCipher => this.wrap(cipher.responseCipher ?? cipher, purpose)
    return {
      overhead: cipher.overhead + HEADER_BYTES + this.#signatures.signatureBytes + RECEIVER_BYTES,
      encrypt: (plain, aad) => {
        const receiver = to === undefined ? new Uint8Array(RECEIVER_BYTES) : this.#hashAddress(to)
        return cipher.encrypt(this.sign(purpose, slab.concat(receiver, plain)), aad)
      },
      decrypt: (encrypted, aad) => {
        const signed = cipher.decrypt(encrypted, aad)
        if (signed === undefined) return undefined
        const { signer, content } = this.verify(purpose, signed)
        const isForThisAddress = sameBytes(content.subarray(0, RECEIVER_BYTES), this.#ownAddress)
        if (!isForThisAddress && purpose === 'datagram')
          throw new WireError('ERR_WRONG_RECEIVER', "it was not sent to this node's advertised address")
        this.lastSender = { signer, channel: purpose, isForThisAddress }
        return content.subarray(RECEIVER_BYTES)
      },
      get responseCipher() {
        return wrapResponse()
      },
    }
  }

  /** Returns the content, prefixed with its signature. */
  sign(purpose: string, content: Uint8Array): Uint8Array {
    return attachSignature(this.#signatures.sign(purpose, content), content)
  }

  /**
   * Checks data from {@link sign}, and returns its signer and content. @throws WireError unless the signer is trusted
   */
  verify(purpose: string, signed: Uint8Array): { readonly signer: Signer; readonly content: Uint8Array } {
    const parts = detachSignature(signed)
    if (parts === undefined)
      throw new WireError('ERR_STRICT_MODE', 'this node runs in strict mode, but the peer does not')
    const signer = this.#signatures.verify(purpose, parts.content, parts.signature, false)
    if (signer === 'invalid') throw new WireError('ERR_BAD_SIGNATURE', "the peer's signature is invalid")
    if (signer === 'untrusted')
      throw new WireError('ERR_UNTRUSTED', "neither strict.operators nor strict.allow vouches for the peer's key")
    if (signer.isRevoked) throw new WireError('ERR_REVOKED', `the key of ${signer.name} has been revoked`)
    return { signer, content: parts.content }
  }

  #hashAddress(peer: PeerId): Uint8Array {
    return this.#signatures.hash(encodeUtf8(this.#network.book.describe(peer))).subarray(0, RECEIVER_BYTES)
  }
}

/** Returns the size of {@link attachSignature}'s result. */
export function signedSize(signatureBytes: number, contentBytes: number): number {
  return HEADER_BYTES + signatureBytes + contentBytes
}

/**
 * Concatenates a type byte, the signature's length, the signature and the content. The result is in a shared buffer, so
 * copy it if you need it later.
 */
export function attachSignature(signature: Uint8Array, content: Uint8Array): Uint8Array {
  return slab.concat(Uint8Array.of(WIRE_IDS.signed, signature.length >> 8, signature.length), signature, content)
}

/**
 * Splits the result of {@link attachSignature} into signature and content. Returns `undefined` if the bytes have
 * another format.
 */
export function detachSignature(
  signed: Uint8Array,
): { readonly signature: Uint8Array; readonly content: Uint8Array } | undefined {
  const reader = new VarintReader(signed)
  const signature = reader.byte() === WIRE_IDS.signed ? reader.take(256 * reader.byte() + reader.byte()) : undefined
  return signature && { signature, content: reader.rest() }
}
