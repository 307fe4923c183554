import type { Kind } from '../../../hearsay/src/codec/msgpack/kinds.ts'
import { NewSpecWriter } from '../../../hearsay/src/codec/msgpack/new-spec-writer.ts'
import { NO_BYTES } from '../../../hearsay/src/codec/msgpack/reader.ts'
import { ANSWER_HEADER } from './bodies.ts'

/** An answer, or a record of a stream: the header, and what stands behind it. */
export function answerBytes<Body>(seq: number, error: string, kind?: Kind<Body>, body?: Body): Uint8Array {
  const writer = new NewSpecWriter()
  ANSWER_HEADER.write(writer, { Seq: seq, Error: error })
  kind?.write(writer, body ?? kind.zero)
  return writer.copy()
}

/** A payload as Serf's agents write it: no bytes are nil. */
export function orNil(payload: Uint8Array): Uint8Array {
  return payload.length === 0 ? NO_BYTES : payload
}
