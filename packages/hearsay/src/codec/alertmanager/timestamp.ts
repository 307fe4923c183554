import type { Timestamp } from '../../protocols/membership/alertmanager/state-entry.ts'
import { type ProtobufReader, WIRE } from '../protobuf/protobuf-reader.ts'

/** What a timestamp is that was left out: Go's first moment, the beginning of the year 1. */
export const NEVER: Timestamp = { seconds: -62_135_596_800, nanos: 0 }

/** Reads a google.protobuf.Timestamp. @throws WireError */
export function readTimestamp(reader: ProtobufReader): Timestamp {
  let [seconds, nanos] = [0, 0]
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (reader.wireType !== WIRE.varint) reader.skip()
    else if (field === 1) seconds = reader.signed()
    else if (field === 2) nanos = reader.signed()
    else reader.skip()
  }
  return { seconds, nanos }
}
