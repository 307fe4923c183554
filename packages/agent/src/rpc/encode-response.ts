import { encodeUtf8, utf8Length } from 'hearsay-common'
import { type GoCodec, MsgpackWriter, NO_BYTES } from 'hearsay-common/msgpack'
import { RESPONSE_HEADER } from './bodies.ts'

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

/**
 * A writer for the current MessagePack specification, which Serf's RPC uses. Compared with the old specification, it
 * adds the str8 type (strings of 32 to 255 bytes) and the bin types (binary data).
 */
export class NewSpecWriter extends MsgpackWriter {
  override text(text: string): void {
    const length = utf8Length(text)
    if (length < 32 || length > 0xff) return super.text(text)
    this.byte(0xd9)
    this.byte(length)
    this.raw(encodeUtf8(text))
  }

  override blob(bytes: Uint8Array): void {
    if (bytes === NO_BYTES) return this.nil()
    const { length } = bytes
    if (length <= 0xff) {
      this.byte(0xc4)
      this.byte(length)
    } else if (length <= 0xffff) {
      this.byte(0xc5)
      this.u16(length)
    } else {
      this.byte(0xc6)
      this.u32(length)
    }
    this.raw(bytes)
  }
}
