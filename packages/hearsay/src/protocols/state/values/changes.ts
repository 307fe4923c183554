import { DecodeError } from '../encoding/decode-error.ts'
import { ByteReader } from '../encoding/byte-reader.ts'
import { ByteWriter } from '../encoding/byte-writer.ts'

/** A change of a value, on its way to everybody. */
export interface Change {
  readonly name: string
  readonly kind: string
  /** A state: the change alone. */
  readonly delta: Uint8Array
}

/** Bytes of changes in one broadcast, names aside: with them it fits into a packet of a link. */
export const MAX_CHANGE_BYTES = 49_152
/** The first number of such a broadcast; that of a post is 1. */
const MARK = 2

/** Writes changes as broadcasts, as few as they fit into. What is too large for one is left out. */
export function encodeChanges(changes: readonly Change[]): Uint8Array[] {
  const batches: Change[][] = []
  let room = 0
  for (const change of changes) {
    const size = change.delta.length + OVERHEAD
    if (size > MAX_CHANGE_BYTES) continue
    if (size > room) {
      batches.push([])
      room = MAX_CHANGE_BYTES
    }
    batches.at(-1)?.push(change)
    room -= size
  }
  return batches.map(encodeBatch)
}

/** The changes of a broadcast, or undefined if it is something else, or spoilt. */
export function decodeChanges(payload: Uint8Array): Change[] | undefined {
  if (payload[0] !== MARK) return undefined
  try {
    return readBatch(new ByteReader(payload.subarray(1)))
  } catch (error) {
    if (error instanceof DecodeError) return undefined
    throw error
  }
}

/** Bytes that names may take beside a change. */
const OVERHEAD = 200

function encodeBatch(changes: readonly Change[]): Uint8Array {
  const writer = new ByteWriter()
  writer.byte(MARK)
  writer.integer(changes.length)
  for (const { name, kind, delta } of changes) {
    writer.text(name)
    writer.text(kind)
    writer.bytes(delta)
  }
  return writer.written()
}

function readBatch(reader: ByteReader): Change[] {
  const changes: Change[] = []
  for (let left = reader.count('changes'); left > 0; left--) {
    const [name, kind] = [reader.text('the name of a value'), reader.text('the kind of a value')]
    changes.push({ name, kind, delta: reader.bytes('a change') })
  }
  reader.end()
  return changes
}
