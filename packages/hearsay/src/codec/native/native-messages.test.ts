import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { ARBITRARY_BOOK, ARBITRARY_PEERS } from '../../../../../test/support/arbitrary-messages.ts'
import { nativeMessages } from '../../../../../test/support/arbitrary-native.ts'
import type { Message } from '../../core/message.ts'
import { HYPARVIEW_TAGS, PLUMTREE_TAGS } from '../../core/tags.ts'
import type { PlumtreeMessage } from '../../protocols/dissemination/index.ts'
import { Addresses } from '../memberlist/addresses.ts'
import { MsgpackWriter } from '../msgpack/writer.ts'
import { WireError } from '../wire-error.ts'
import { isNative, readNative, writeNative } from './native-messages.ts'

const addresses = new Addresses(ARBITRARY_BOOK, () => 7946)
const messages = nativeMessages(fc.constantFrom(...ARBITRARY_PEERS))

function encode(message: Message): Uint8Array {
  const writer = new MsgpackWriter()
  writeNative(writer, message, addresses)
  return writer.copy()
}

describe('native messages', () => {
  it('round-trip', () => {
    fc.assert(
      fc.property(messages, (message) => {
        expect(isNative(message)).toBe(true)
        expect(readNative(encode(message), addresses)).toEqual(message)
      }),
    )
  })

  it('are rejected if truncated or followed by extra bytes, and survive corruption', () => {
    fc.assert(
      fc.property(messages, fc.nat(), fc.nat(255), (message, at, byte) => {
        const bytes = encode(message)
        expect(() => readNative(bytes.subarray(0, at % bytes.length), addresses)).toThrow(WireError)
        expect(() => readNative(Uint8Array.of(...bytes, 0), addresses)).toThrow(WireError)
        bytes[at % bytes.length] = byte
        expect(() => unlessWireError(() => readNative(bytes, addresses))).not.toThrow()
      }),
    )
  })

  it('are encoded as documented in the wire reference', () => {
    const graft: PlumtreeMessage = { tag: PLUMTREE_TAGS.graft, id: 300 }
    const prune: PlumtreeMessage = { tag: PLUMTREE_TAGS.prune }
    expect([[...encode(graft)], [...encode(prune)]]).toEqual([[0x2e, 1, 0xac, 2], [0x2f]])
  })

  it('enforce a limit on every list, whatever count is declared', () => {
    for (const bytes of [
      [HYPARVIEW_TAGS.shuffleReply, 0x81, 2],
      [PLUMTREE_TAGS.ihave, 65],
      [PLUMTREE_TAGS.ihave, 0xff, 0xff, 0xff, 0xff, 0x7f],
    ]) {
      expect(() => readNative(Uint8Array.from(bytes), addresses)).toThrow('exceeds the limit')
    }
  })

  it('are rejected if a number is too large to increment, as forwarding does with hop counts', () => {
    const bytes = encode({ tag: PLUMTREE_TAGS.graft, id: Number.MAX_SAFE_INTEGER } as PlumtreeMessage)
    expect(() => readNative(bytes, addresses)).toThrow('too close to the maximum integer')
  })

  it('are rejected for an unknown type or an invalid address', () => {
    expect(() => readNative(Uint8Array.of(5), addresses)).toThrow('unknown hearsay message type 5')
    expect(() => readNative(Uint8Array.of(HYPARVIEW_TAGS.shuffleReply, 1, 3, 1, 2, 3, 9), addresses)).toThrow('3 bytes')
    const farPort = [HYPARVIEW_TAGS.shuffleReply, 1, 4, 10, 0, 0, 1, 0x80, 0x80, 4]
    expect(() => readNative(Uint8Array.from(farPort), addresses)).toThrow('invalid port 65536')
  })
})

function unlessWireError(action: () => unknown): void {
  try {
    action()
  } catch (error) {
    if (!(error instanceof WireError)) throw error
  }
}
