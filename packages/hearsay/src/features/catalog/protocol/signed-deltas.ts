import { ByteWriter } from 'hearsay-common'
import type { Signatures, Verification } from '../../../core/signatures.ts'
import { entryBytes } from './owner-state.ts'
import { CHUNK_BYTES, type Cursor, type Delta } from './protocol.ts'

const PURPOSE = 'catalog delta'
/** An upper bound on the size of an encoded delta, not counting its entries and signature. */
const DELTA_OVERHEAD_BYTES = 40
/** How many signed deltas a replica keeps per owner. The replica forwards these deltas to other members. */
const MAX_RETAINED = 8

/** Returns an upper bound for the encoded size of a delta. */
export function deltaBytes({ entries, signature }: Delta): number {
  return entries.reduce((bytes, entry) => bytes + entryBytes(entry), DELTA_OVERHEAD_BYTES + (signature?.length ?? 0))
}

/** Returns an empty delta that announces the owner's latest version. */
export function announcement({ owner, floor, latest }: Cursor): Delta {
  return { owner, since: latest, version: latest, floor, latest, entries: [] }
}

/** Signs a delta of this node's entries. */
export function signDelta(signatures: Signatures, delta: Delta): Delta {
  return { ...delta, signature: signatures.sign(PURPOSE, signedContent(delta)) }
}

/** Checks that a delta is signed by the instance that owns the delta's entries. */
export function verifyDelta(signatures: Signatures, delta: Delta, member: string): Verification {
  const signer = signatures.verify(PURPOSE, signedContent(delta), delta.signature)
  return typeof signer === 'object' && (signer.instance !== delta.owner || signer.name !== member) ? 'invalid' : signer
}

/**
 * Adds `delta` to the deltas that are kept for forwarding, and returns the new list. The list has no gaps and fits in
 * one response.
 */
export function retain(retained: readonly Delta[], delta: Delta): readonly Delta[] {
  if (delta.version < delta.latest || deltaBytes(delta) > CHUNK_BYTES / MAX_RETAINED) return []
  return delta.since === 0 ? [delta] : [...retained.slice(1 - MAX_RETAINED), delta]
}

function signedContent({ owner, since, version, floor, latest, entries }: Delta): Uint8Array {
  const out = new ByteWriter()
  for (const number of [owner, since, version, floor, latest]) out.integer(number)
  for (const entry of entries) {
    out.text(entry.key)
    out.integer(entry.version)
    out.byte(Number(entry.value !== undefined))
    if (entry.value !== undefined) out.bytes(entry.value)
  }
  return out.toBytes()
}
