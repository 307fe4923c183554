import fc from 'fast-check'
import { WireError } from 'hearsay-common'
import { describe, expect, it } from 'vitest'
import {
  BUILT_IN_PROTOCOLS,
  decodeEnvelope,
  encodeEnvelope,
  envelopes,
} from '../../../../test/support/arbitrary-envelopes.ts'
import { type Envelope, envelope, FIRST_APPLICATION_PROTOCOL } from '../core/protocol.ts'
import { HEARTBEAT_PROTOCOL } from '../membership/detection/phi/heartbeats/protocol.ts'
import { HYPARVIEW_TAGS } from '../replication/overlay/protocol/hyparview/messages.ts'
import { HYPARVIEW_PROTOCOL } from '../replication/overlay/protocol/hyparview/protocol.ts'
import { PLUMTREE_TAGS } from '../replication/overlay/protocol/plumtree/messages.ts'
import { PLUMTREE_PROTOCOL } from '../replication/overlay/protocol/plumtree/protocol.ts'

const SHUFFLE_REPLY = [HYPARVIEW_PROTOCOL.id, HYPARVIEW_TAGS.shuffleReply]
const IHAVE = [PLUMTREE_PROTOCOL.id, PLUMTREE_TAGS.ihave]

const decoding =
  (...bytes: readonly number[]) =>
  (): Envelope =>
    decodeEnvelope(Uint8Array.from(bytes))

function unlessWireError<T>(action: () => T): T | undefined {
  try {
    return action()
  } catch (error) {
    if (error instanceof WireError) return undefined
    throw error
  }
}

describe('the built-in protocols', () => {
  it('have unique names, and unique ids in the reserved range', () => {
    const ids = BUILT_IN_PROTOCOLS.map(({ id }) => id)
    expect(ids.length).toBeGreaterThanOrEqual(16)
    expect(new Set(ids).size).toBe(ids.length)
    expect(new Set(BUILT_IN_PROTOCOLS.map(({ name }) => name)).size).toBe(ids.length)
    expect(ids.filter((id) => id < 1 || id >= FIRST_APPLICATION_PROTOCOL)).toEqual([])
  })

  it.each(BUILT_IN_PROTOCOLS)('have one codec for each of their distinct tags: $name', ({ tags, codecs }) => {
    expect(Object.values(tags).sort((a, b) => a - b)).toEqual(Object.keys(codecs).map(Number))
  })

  it.each(BUILT_IN_PROTOCOLS)(
    'decode any bytes to a message that round-trips, or reject them: $name',
    ({ id, tags }) => {
      const body = fc.array(fc.oneof({ weight: 4, arbitrary: fc.nat(2) }, fc.nat(255)))
      fc.assert(
        fc.property(fc.constantFrom(...Object.values(tags)), body, (tag, bytes) => {
          const decoded = unlessWireError(decoding(id, tag, ...bytes))
          expect(decoded && decodeEnvelope(encodeEnvelope(decoded)).message).toEqual(decoded?.message)
        }),
      )
    },
  )
})

describe('the messages of built-in protocols', () => {
  it('round-trip', () => {
    fc.assert(
      fc.property(envelopes, (message) => {
        expect(decodeEnvelope(encodeEnvelope(message))).toEqual(message)
      }),
      { numRuns: 500 },
    )
  })

  it('are rejected if truncated or followed by extra bytes, and survive corruption', () => {
    fc.assert(
      fc.property(envelopes, fc.nat(), fc.nat(255), (message, at, byte) => {
        const bytes = encodeEnvelope(message)
        expect(() => decodeEnvelope(bytes.subarray(0, at % bytes.length))).toThrow(WireError)
        expect(decoding(...bytes, 0)).toThrow(WireError)
        bytes[at % bytes.length] = byte
        expect(() => unlessWireError(() => decodeEnvelope(bytes))).not.toThrow()
      }),
      { numRuns: 500 },
    )
  })

  it('are encoded as documented in the wire reference', () => {
    const messages = [
      envelope(PLUMTREE_PROTOCOL, { tag: PLUMTREE_TAGS.graft, id: 300 }),
      envelope(PLUMTREE_PROTOCOL, { tag: PLUMTREE_TAGS.prune }),
      envelope(HEARTBEAT_PROTOCOL, { tag: 0, instanceId: 7, sequence: 300 }),
    ]
    const encoded = messages.map((message) => Buffer.from(encodeEnvelope(message)).toString('hex'))
    expect(encoded).toEqual(['030201ac02', '0303', '010007ac02'])
  })

  it('enforce a limit on every list, whatever count is declared', () => {
    for (const bytes of [
      [...SHUFFLE_REPLY, 0x81, 2],
      [...IHAVE, 65],
      [...IHAVE, 0xff, 0xff, 0xff, 0xff, 0x7f],
    ]) {
      expect(decoding(...bytes)).toThrow('exceeds the limit')
    }
  })

  it('are rejected if a number is too large to increment, as forwarding does with hop counts', () => {
    const bytes = encodeEnvelope(envelope(PLUMTREE_PROTOCOL, { tag: PLUMTREE_TAGS.graft, id: Number.MAX_SAFE_INTEGER }))
    expect(decoding(...bytes)).toThrow('too close to the maximum integer')
  })

  it('are rejected for an unknown type or an invalid address', () => {
    expect(decoding(PLUMTREE_PROTOCOL.id, 5)).toThrow('unknown tree message type 5')
    expect(decoding(...SHUFFLE_REPLY, 1, 3, 1, 2, 3, 9)).toThrow('3 bytes')
    expect(decoding(...SHUFFLE_REPLY, 1, 4, 10, 0, 0, 1, 0x80, 0x80, 4)).toThrow('invalid port 65536')
  })
})
