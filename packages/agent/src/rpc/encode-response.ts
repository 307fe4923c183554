import { type GoCodec, NO_BYTES } from 'hearsay-common/msgpack'
import { RESPONSE_HEADER } from './bodies.ts'
import { NewSpecWriter } from './new-spec-writer.ts'

/** Encodes a response or a stream record: the header, followed by the body. */
export function encodeResponse<Body>(seq: number, error: string, kind?: GoCodec<Body>, body?: Body): Uint8Array {
  const writer = new NewSpecWriter()
  RESPONSE_HEADER.write(writer, { Seq: seq, Error: error })
  kind?.write(writer, body ?? kind.zero)
  return writer.copy()
}

/** Encodes an empty payload as nil, as Serf agents do. */
export function orNil(payload: Uint8Array): Uint8Array {
  return payload.length === 0 ? NO_BYTES : payload
}
