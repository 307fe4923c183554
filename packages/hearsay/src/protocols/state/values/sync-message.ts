import type { ByteReader } from '../encoding/byte-reader.ts'
import { ByteWriter } from '../encoding/byte-writer.ts'

/** An anti-entropy message, sent when two replicas' hashes differ. */
export interface SyncMessage {
  readonly name: string
  /** The `Crdt.kind`. States of different kinds are never merged. */
  readonly kind: string
  /** A summary requests the updates that the sender lacks, and a delta delivers them. */
  readonly content: 'summary' | 'delta'
  /** See {@link ValueDigest.isReply}. */
  readonly isReply: boolean
  /** The hash of the sender's summary. */
  readonly hash: number
  /** The encoded summary or delta. An empty delta means that nothing is missing. */
  readonly bytes: Uint8Array
}

const IS_DELTA = 1
const IS_REPLY = 2

/** Encodes the length-prefixed name and kind, a flags byte, the hash, and the length-prefixed body. */
export function encodeSyncMessage({ name, kind, content, isReply, hash, bytes }: SyncMessage): Uint8Array {
  const writer = new ByteWriter()
  writer.text(name)
  writer.text(kind)
  writer.byte((content === 'delta' ? IS_DELTA : 0) | (isReply ? IS_REPLY : 0))
  writer.integer(hash)
  writer.bytes(bytes)
  return writer.toBytes()
}

/** Decodes the output of {@link encodeSyncMessage}. @throws {DecodeError} */
export function readSyncMessage(reader: ByteReader): SyncMessage {
  const [name, kind] = [reader.text('the name of a value'), reader.text('the kind of a value')]
  const flags = reader.integer('the flags of a sync message', 0, IS_DELTA | IS_REPLY)
  const message: SyncMessage = {
    name,
    kind,
    content: (flags & IS_DELTA) === 0 ? 'summary' : 'delta',
    isReply: (flags & IS_REPLY) !== 0,
    hash: reader.integer('a hash'),
    bytes: reader.bytes('the body of a sync message'),
  }
  reader.end()
  return message
}
