import type { Timestamp } from '../../protocols/membership/alertmanager/state-entry.ts'
import { ProtobufReader, WIRE } from '../protobuf/protobuf-reader.ts'
import { NEVER, readTimestamp } from './timestamp.ts'

/**
 * Reads what silences and notifications are wrapped in: the entry, and from when on nobody keeps it. Fields that are not
 * known are passed over.
 * @param items messages within it at most
 * @returns when it expires. @throws WireError
 */
export function readMeshEntry(wire: Uint8Array, items: number, readEntry: (reader: ProtobufReader) => void): Timestamp {
  let expiresAt = NEVER
  const reader = new ProtobufReader(wire, { items })
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (reader.wireType !== WIRE.bytes) reader.skip()
    else if (field === 1) readEntry(reader.message())
    else if (field === 2) expiresAt = readTimestamp(reader.message())
    else reader.skip()
  }
  return expiresAt
}
