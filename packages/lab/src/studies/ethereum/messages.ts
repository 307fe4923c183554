import { createHash } from 'node:crypto'
import type { Signatures } from 'hearsay/unstable'

/** A block header. `parent`, `body` and `state` are hashes. */
export type Header = { readonly slot: number; readonly parent: string; readonly body: string; readonly state: string }
/** An attestation: the block that a validator considers the head of the chain in a slot. */
export type Vote = { readonly slot: number; readonly validator: number; readonly head: string }

/** A public schedule that says which member may sign each header and each vote. */
export interface Duties {
  proposerOf(slot: number): string
  /**
   * Returns the member that signs a validator's vote. Returns `undefined` if the validator does not exist, or has no
   * vote in this slot.
   */
  voterOf(validator: number, slot: number): string | undefined
}

/** Returns a SHA-256 hash in hexadecimal. */
export function hash(bytes: Uint8Array): string {
  return createHash('sha256').update(bytes).digest('hex')
}

/** Concatenates byte arrays, prefixing each with its length. */
export function pack(parts: readonly Uint8Array[]): Buffer {
  return Buffer.concat(parts.flatMap((part) => [Buffer.from(part.length.toString(16).padStart(8, '0'), 'hex'), part]))
}

/**
 * Reverses {@link pack}. Truncated input does not cause an error here: the last part is just too short, and fails
 * verification later.
 */
export function unpack(packed: Uint8Array): Buffer[] {
  const bytes = Buffer.from(packed.buffer, packed.byteOffset, packed.length)
  const parts = [] as Buffer[]
  for (let at = 0; at + 4 <= bytes.length; at += 4 + bytes.readUInt32BE(at))
    parts.push(bytes.subarray(at + 4, at + 4 + bytes.readUInt32BE(at)))
  return parts
}

/** Encodes a header or a vote with this node's signature. */
export function sign(trust: Signatures, purpose: 'header' | 'vote', value: Header | Vote): Buffer {
  const content = Buffer.from(JSON.stringify(value))
  return pack([content, trust.sign(purpose, content)])
}

/** Returns the header if the slot's proposer has signed it. */
export function verifyHeader(trust: Signatures, duties: Duties, signed: Uint8Array): Header | undefined {
  return verify<Header>(trust, 'header', signed, ({ slot }) => duties.proposerOf(slot))
}

/** Returns the vote if its validator has signed it. */
export function verifyVote(trust: Signatures, duties: Duties, signed: Uint8Array): Vote | undefined {
  return verify<Vote>(trust, 'vote', signed, ({ validator, slot }) => duties.voterOf(validator, slot))
}

/**
 * Verifies a slashing proof: two votes by one validator for different blocks in the same slot. Returns the validator if
 * the proof is valid.
 */
export function verifyProof(trust: Signatures, duties: Duties, proof: Uint8Array): number | undefined {
  const [a, b] = unpack(proof).map((signed, i) => (i < 2 ? verifyVote(trust, duties, signed) : undefined))
  return a && b && a.validator === b.validator && a.slot === b.slot && a.head !== b.head ? a.validator : undefined
}

function verify<T extends Header | Vote>(
  trust: Signatures,
  purpose: string,
  signed: Uint8Array,
  signerOf: (value: T) => string | undefined,
): T | undefined {
  const [content = Buffer.alloc(0), signature, extra] = unpack(signed)
  const signer = trust.verify(purpose, content, signature)
  if (typeof signer !== 'object' || signer.isRevoked || extra !== undefined) return undefined
  try {
    const value = JSON.parse(content.toString()) as T
    return Number.isSafeInteger(value.slot) && signerOf(value) === signer.name ? value : undefined
  } catch {
    return undefined
  }
}
