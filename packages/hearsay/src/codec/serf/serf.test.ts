import { encode as encodeMsgpack } from '@msgpack/msgpack'
import fc from 'fast-check'
import { WireError } from 'hearsay-common'
import { encodeValue, MsgpackReader, MsgpackWriter } from 'hearsay-common/msgpack'
import { describe, expect, it } from 'vitest'
import {
  ARBITRARY_BOOK,
  ARBITRARY_PEERS,
  optionsWith,
  queryResponses,
  serfDatagrams,
  serfStates,
} from '../../../../../test/support/arbitrary-messages.ts'
import type { Message } from '../../core/message.ts'
import { type Query, SERF_TAGS, type SerfState } from '../../membership/serf/messages.ts'
import { Addresses } from '../memberlist/addresses.ts'
import { PacketCodec } from '../packet-codec.ts'
import { QUERY, SERF_IDS } from './bodies.ts'
import { writeSerfState } from './from-message.ts'
import { readSerfMessage, readSerfState } from './to-message.ts'

const codec = new PacketCodec(optionsWith({ compress: false }))

function readWire(wire: Uint8Array): Message | undefined {
  return readSerfMessage(new MsgpackReader().reset(wire), wire, new Addresses(ARBITRARY_BOOK, () => 7946))
}

function writeState(state: Message): Uint8Array {
  const writer = new MsgpackWriter()
  writeSerfState(writer, state as SerfState)
  return writer.copy()
}

describe('Serf’s messages', () => {
  it('round-trip and retain their wire bytes', () => {
    fc.assert(
      fc.property(serfDatagrams, (message) => {
        const bytes = codec.encode(message)
        expect(bytes[0]).toBe(8)
        expect(codec.decode(bytes)).toEqual({ ...message, wire: bytes.subarray(1) })
      }),
    )
  })

  it('are forwarded byte for byte, including unknown fields', () => {
    const map = { LTime: 3, Node: 'a', Novelty: ['x', { y: 'z' }] }
    const wire = Uint8Array.of(SERF_IDS.join, ...encodeMsgpack(map))
    const message = codec.decode(Uint8Array.of(8, ...wire))
    expect(message).toEqual({ tag: SERF_TAGS.joinIntent, ltime: 3, node: 'a', wire })
    expect(codec.encode(message)).toEqual(Uint8Array.of(8, ...wire))
  })

  it('forward a query unchanged if it has unknown or malformed filters', () => {
    const filters = [Uint8Array.of(0, 0x90), Uint8Array.of(7, 1), Uint8Array.of(1, 0x81), Uint8Array.of()]
    const body = { ...QUERY.zero, LTime: 9, ID: 77, Flags: 3, Name: 'uptime', Filters: filters }
    const wire = Uint8Array.of(SERF_IDS.query, ...encodeValue(QUERY, body))
    const query = readWire(wire) as Query
    const unknown = { kind: 'unknown' }
    expect(query).toMatchObject({ ltime: 9, id: 77, flags: 3, name: 'uptime', source: undefined, wire })
    expect(query.filters).toEqual([{ kind: 'nodes', nodes: [] }, unknown, unknown, unknown])
    expect(codec.encode(query)).toEqual(Uint8Array.of(8, ...wire))
  })

  it('relay only query responses', () => {
    fc.assert(
      fc.property(queryResponses, fc.constantFrom(...ARBITRARY_PEERS), fc.string(), (response, destination, node) => {
        const relay = { tag: SERF_TAGS.relay, destination, node, response }
        const wire = codec.encode(response).subarray(1)
        const bytes = codec.encode(relay)
        expect(codec.decode(bytes)).toEqual({ ...relay, response: { ...response, wire } })
        const event = Uint8Array.of(...bytes.subarray(1, bytes.length - wire.length), SERF_IDS.userEvent, 0x80)
        expect(readWire(event)).toBeUndefined()
      }),
    )
  })

  it('are not decoded if their type is handled elsewhere', () => {
    for (const id of [SERF_IDS.pushPull, SERF_IDS.conflictResponse, SERF_IDS.keyRequest, 10, 255])
      expect(readWire(Uint8Array.of(id, 0x80))).toBeUndefined()
  })

  it('decode from any bytes, or throw a WireError', () => {
    fc.assert(
      fc.property(fc.nat(10), fc.uint8Array({ maxLength: 60 }), (id, body) => {
        try {
          readWire(Uint8Array.of(id, ...body))
        } catch (error) {
          expect(error).toBeInstanceOf(WireError)
        }
      }),
      { numRuns: 500 },
    )
  })
})

describe('Serf’s state', () => {
  it('round-trips', () => {
    fc.assert(
      fc.property(serfStates, (state) => {
        const bytes = writeState(state)
        expect(bytes[0]).toBe(SERF_IDS.pushPull)
        expect(readSerfState(new MsgpackReader().reset(bytes, 1))).toEqual(state)
      }),
    )
  })

  it('is rejected if truncated anywhere', () => {
    fc.assert(
      fc.property(serfStates, fc.nat(), (state, cut) => {
        const bytes = writeState(state)
        const end = 1 + (cut % (bytes.length - 1))
        expect(() => readSerfState(new MsgpackReader().reset(bytes, 1, end))).toThrow(WireError)
      }),
    )
  })
})
