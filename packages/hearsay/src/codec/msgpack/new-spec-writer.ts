import { encodeUtf8, utf8Length } from '../../base/utf8.ts'
import { NO_BYTES } from './reader.ts'
import { Writer } from './writer.ts'

/**
 * Writes msgpack by its present specification, as Serf's agents do towards their clients: text of 32 to 255 bytes has a
 * header of two bytes, and bytes are a family of their own.
 */
export class NewSpecWriter extends Writer {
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
