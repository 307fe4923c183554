import { decode } from '@msgpack/msgpack'
import { MsgpackReader, NO_BYTES } from 'hearsay-common/msgpack'
import { describe, expect, it } from 'vitest'
import { NewSpecWriter } from './encode-response.ts'

function written(write: (writer: NewSpecWriter) => void): Uint8Array {
  const writer = new NewSpecWriter()
  write(writer)
  return writer.copy()
}

describe('NewSpecWriter', () => {
  it('writes strings of any length that both an independent decoder and our reader accept', () => {
    for (const length of [0, 31, 32, 255, 256, 65_536]) {
      const text = 'é'.repeat(length / 2) + 'x'.repeat(length % 2)
      const bytes = written((writer) => writer.text(text))
      expect([decode(bytes), new MsgpackReader().reset(bytes).text()]).toEqual([text, text])
    }
    expect([...written((writer) => writer.text('x'.repeat(32))).subarray(0, 2)]).toEqual([0xd9, 32])
  })

  it('writes byte strings of any length as bin', () => {
    for (const length of [0, 31, 255, 256, 65_536]) {
      const blob = new Uint8Array(length).fill(7)
      const bytes = written((writer) => writer.blob(blob))
      const read = [decode(bytes) as Uint8Array, new MsgpackReader().reset(bytes).blob()]
      expect(read.map((one) => Buffer.compare(one, blob))).toEqual([0, 0])
    }
    expect([...written((writer) => writer.blob(NO_BYTES))]).toEqual([0xc0])
  })
})
