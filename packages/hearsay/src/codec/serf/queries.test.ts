import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { readVectors } from '../../../../../test/vectors/read-vectors.ts'
import { fromHex, toHex, type Vector } from '../../../../../test/vectors/vector-files.ts'
import { AddressBook } from '../../core/address-book.ts'
import type { Message } from '../../core/message.ts'
import type { Relay } from '../../protocols/membership/serf/messages.ts'
import { PacketCodec } from '../packet-codec.ts'
import { WireError } from '../wire-error.ts'
import { decodeKeyAnswer, decodeKeyRequest, encodeKeyAnswer, encodeKeyRequest } from './key-messages.ts'
import { decodeNameHolder, encodeNameHolder } from './name-holder.ts'

const vectors = readVectors<Vector[]>('memberlist/serf-messages.json')
const book = new AddressBook()
const codec = new PacketCodec({ book, bindPort: () => 7946, compress: false })

/** The message as a node that makes it would have it. */
function withoutWire({ wire: _wire, ...message }: Message & { readonly wire?: Uint8Array | undefined }): Message {
  const { response } = message as unknown as Relay
  return response === undefined ? message : ({ ...message, response: withoutWire(response) } as Message)
}

describe('queries as Serf was recorded to send them', () => {
  const recorded = vectors.filter(({ decoded }) => [4, 5, 9].includes(decoded['id'] as number))

  it('cover filters, relays, acks and Serf’s own', () => {
    expect(recorded.map(({ name }) => name).toSorted()).toEqual([
      'query-ack',
      'query-conflict',
      'query-filters-relay',
      'query-internal',
      'relay-response',
      'response',
      'response-ack',
    ])
  })

  for (const { name, hex } of recorded) {
    it(`are the same bytes when this node makes them: ${name}`, () => {
      const message = codec.decode(Uint8Array.of(8, ...fromHex(hex)))
      expect(toHex(codec.encode(withoutWire(message)))).toBe(`08${hex}`)
    })
  }

  it('say whom they ask', () => {
    const { hex = '' } = recorded.find(({ name }) => name === 'query-filters-relay') ?? {}
    expect(codec.decode(Uint8Array.of(8, ...fromHex(hex)))).toMatchObject({
      source: book.internText('127.0.0.1', 7946),
      sourceNode: 'alpha',
      relayFactor: 3,
      timeoutMs: 15_000,
      filters: [
        { kind: 'nodes', nodes: ['beta', 'n2'] },
        { kind: 'tag', tag: 'role', expression: '^web.*$' },
      ],
    })
  })
})

describe('who has a name', () => {
  it('is told in Serf’s bytes, and that nobody has it too', () => {
    const hexOf = (wanted: string): string => vectors.find(({ name }) => name === wanted)?.hex ?? ''
    const ip = Uint8Array.of(127, 0, 0, 1)
    const alpha = { name: 'alpha', ip, port: 7946, tags: { role: 'x' }, versions: [1, 5, 2, 2, 5, 5] }
    expect(toHex(encodeNameHolder({ ...alpha, status: 'alive' }))).toBe(hexOf('conflict-response'))
    expect(toHex(encodeNameHolder(undefined))).toBe(hexOf('conflict-response-unknown'))
    expect(decodeNameHolder(fromHex(hexOf('conflict-response')))).toEqual({ ip, port: 7946 })
    expect(decodeNameHolder(fromHex(hexOf('conflict-response-unknown')))).toBeUndefined()
    expect(() => decodeNameHolder(Uint8Array.of(5, 0x80))).toThrow(WireError)
  })
})

describe('what is asked and told about keys', () => {
  const hexOf = (wanted: string): string => vectors.find(({ name }) => name === wanted)?.hex ?? ''

  it('is in Serf’s bytes', () => {
    for (const name of ['key-request', 'key-request-list']) {
      expect(toHex(encodeKeyRequest(decodeKeyRequest(fromHex(hexOf(name)))))).toBe(hexOf(name))
    }
    const answer = decodeKeyAnswer(fromHex(hexOf('key-response')))
    expect(answer).toMatchObject({ isDone: true, message: '', primaryKey: answer.keys[0] })
    expect([answer.keys.length, toHex(encodeKeyAnswer(answer))]).toEqual([2, hexOf('key-response')])
    const refusal = {
      isDone: false,
      message: 'No keyring to modify (encryption not enabled)',
      keys: [],
      primaryKey: '',
    }
    expect(decodeKeyAnswer(fromHex(hexOf('key-response-fail')))).toEqual(refusal)
  })

  it('decodes from any bytes, or throws a WireError', () => {
    const anything = fc.uint8Array({ maxLength: 64 })
    const spoilt = fc.tuple(fc.nat(140), fc.nat(255)).map(([at, byte]) => fromHex(hexOf('key-response')).with(at, byte))
    fc.assert(
      fc.property(fc.oneof(anything, spoilt), (bytes) => {
        for (const decode of [decodeKeyRequest, decodeKeyAnswer]) {
          try {
            decode(bytes)
          } catch (error) {
            expect(error).toBeInstanceOf(WireError)
          }
        }
      }),
    )
  })
})
