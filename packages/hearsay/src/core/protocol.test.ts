import { describe, expect, it } from 'vitest'
import { AddressBook } from './address-book.ts'
import { type Addresses, record, TEXT } from './fields.ts'
import type { Message } from './message.ts'
import {
  defineProtocol,
  type Envelope,
  envelope,
  isEnvelope,
  type Protocol,
  readEnvelope,
  writeEnvelope,
} from './protocol.ts'

interface Greeting {
  readonly tag: 0
  readonly text: string
}

const GREETINGS: Protocol<Greeting, never> = {
  name: 'greetings',
  id: 1000,
  version: 2,
  tags: { greeting: 0 },
  codecs: { 0: record({ text: TEXT }) },
}
const HI = envelope(GREETINGS, { tag: 0, text: 'hi' })
const HI_BYTES = [0xe8, 7, 0, 2, 0x68, 0x69]

const book = new AddressBook()
const addresses: Addresses = { addressOf: (peer) => book.addressOf(peer), peerAt: (ip, port) => book.intern(ip, port) }

function write(message: Envelope): number[] {
  const bytes: number[] = []
  writeEnvelope({ byte: (value) => bytes.push(value), raw: (raw) => bytes.push(...raw) }, message, addresses)
  return bytes
}

function read(bytes: readonly number[], start?: number, end?: number): Envelope {
  return readEnvelope(Uint8Array.from(bytes), new Map([[HI.protocol.id, HI.protocol]]), addresses, start, end)
}

describe('defineProtocol', () => {
  it('returns a valid definition', () => {
    expect(defineProtocol(GREETINGS)).toBe(GREETINGS)
  })

  it.each([
    ['id', { id: 999 }],
    ['id', { id: 65_536 }],
    ['version', { version: 0 }],
    ['version', { version: 1.5 }],
    ['minVersion', { minVersion: 3 }],
    ['maxMessageBytes', { maxMessageBytes: 0 }],
    ['tags.large', { tags: { large: 256 } }],
    ['codecs[1]', { tags: { missing: 1 } }],
  ])('rejects an invalid %s: %j', (setting, change) => {
    const define = (): unknown => defineProtocol<Message>({ ...GREETINGS, ...change })
    expect(define).toThrow(expect.objectContaining({ code: 'ERR_BAD_OPTION' }))
    expect(define).toThrow(setting)
  })
})

describe('an envelope', () => {
  it('has a tag above those of memberlist and Serf', () => {
    expect([HI.tag, isEnvelope(HI), isEnvelope({ tag: 255 })]).toEqual([256_000, true, false])
  })

  it('is encoded as the protocol id, the tag and the fields', () => {
    expect(write(HI)).toEqual(HI_BYTES)
    expect(read(HI_BYTES)).toEqual(HI)
    expect(read([9, ...HI_BYTES, 9], 1, 7)).toEqual(HI)
  })

  it('cannot be written without a codec', () => {
    expect(() => write(envelope(HI.protocol, { tag: 1 }))).toThrow('no codec for tag 1')
  })

  it.each([
    ['protocol 5 is not mounted', [5, 0]],
    ['unknown greetings message type 1', [0xe8, 7, 1]],
    ['truncated', HI_BYTES.slice(0, -1)],
    ['unexpected bytes', [...HI_BYTES, 0]],
  ])('is rejected with "%s"', (problem, bytes) => {
    expect(() => read(bytes)).toThrow(problem)
  })
})
