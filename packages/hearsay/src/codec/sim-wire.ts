import { randomInt, WireError } from 'hearsay-common'
import { ByteCounter, MsgpackWriter } from 'hearsay-common/msgpack'
import { AddressBook } from '../core/address-book.ts'
import type { PeerId } from '../core/env.ts'
import type { Message } from '../core/message.ts'
import { type Envelope, isEnvelope, type Protocol, readEnvelope, writeEnvelope } from '../core/protocol.ts'
import { type MemberRecord, type PushPull, SWIM_TAGS } from '../membership/swim/messages.ts'
import { changedRecords } from '../membership/swim/shared-views.ts'
import type { SimOptions, Wire } from '../sim/index.ts'
import { CHECKSUM_SIZE } from './frame/checksum.ts'
import { Addresses } from './memberlist/addresses.ts'
import { PacketCodec } from './packet-codec.ts'
import { withProbeSizes } from './probe-sizes.ts'
import { StreamCodec } from './stream-codec.ts'
import type { WireOptions } from './wire-options.ts'

type WireSimOptions = Required<Pick<SimOptions, 'wire' | 'sizeOf' | 'packetBudget'>>

/** The port of every virtual node. */
export const VIRTUAL_PORT = 7946

/** Returns the IP address of the simulated node `index`. */
export function virtualAddress(index: number): Uint8Array {
  return Uint8Array.of(10, (index >> 16) & 255, (index >> 8) & 255, index & 255)
}

/**
 * Returns simulator options that give messages their real sizes. Each node's peer id must equal its index. If the
 * simulator's `wire` option is set, every message is also encoded and decoded.
 * @param compressesStreams - Whether to compress push/pull streams, as real nodes do. This is slow and only affects
 *   byte counts.
 */
export function simWire(nodes: number, compressesStreams = false): WireSimOptions {
  const book = new AddressBook()
  for (let i = 0; i < nodes; i++) book.pin(book.intern(virtualAddress(i), VIRTUAL_PORT))
  const virtual = virtualWire(book, compressesStreams)
  return nodes > 0 ? { ...virtual, sizeOf: withProbeSizes(virtual.sizeOf, 0 as PeerId) } : virtual
}

function virtualWire(book: AddressBook, compressesStreams: boolean): WireSimOptions {
  const options: WireOptions = { book, bindPort: () => VIRTUAL_PORT, compress: false }
  const packets = new PacketCodec(options)
  const streams = new StreamCodec({ ...options, compress: compressesStreams })
  const envelopes = new EnvelopeCodec(new Addresses(book, options.bindPort))
  const wire: Wire = {
    encode: (message) => {
      if (isEnvelope(message)) return withKindPrefix(KINDS.envelope, envelopes.encode(message))
      const role = STREAM_ROLES[message.tag]
      if (role === undefined) return withKindPrefix(KINDS.packet, packets.encode(message))
      return withKindPrefix(role === 'dialer' ? KINDS.request : KINDS.response, streams.encode(message, role))
    },
    decode: (bytes) => {
      const body = bytes.slice(1)
      if (bytes[0] === KINDS.envelope) return envelopes.decode(body)
      if (bytes[0] === KINDS.packet) return packets.decode(body)
      const message = streams.reader(bytes[0] === KINDS.request ? 'acceptor' : 'dialer').push(body)
      if (message === undefined) throw new Error('truncated stream message')
      return message
    },
    decodeCorrupted: (bytes, random) => {
      if (bytes[0] === KINDS.envelope) return undefined // its checksum detects every single flipped bit
      const body = bytes.slice(1)
      const bit = randomInt(random, 8 * body.length)
      body[bit >> 3] = (body[bit >> 3] as number) ^ (1 << (bit & 7))
      return tryDecode(() => packets.decode(body))
    },
  }
  const bases = new WeakMap<readonly MemberRecord[], number>()
  const records = new WeakMap<MemberRecord, number>()
  const sizeOf = (message: Message): number => {
    if (isEnvelope(message)) return envelopes.sizeOf(message)
    const role = STREAM_ROLES[message.tag]
    if (role === undefined) return packets.sizeOf(message)
    const { members, state } = message as Partial<PushPull>
    if (members === undefined || state !== undefined) return streams.encode(message, role).length
    const sizeWith = (some: readonly MemberRecord[]): number =>
      streams.encode({ ...message, members: some } as PushPull, role).length
    const changes = compressesStreams ? undefined : changedRecords(members)
    const { base, now, before } = changes ?? { base: members, now: [], before: [] }
    let size = bases.get(base) // simulated nodes may share one base table
    if (size === undefined) bases.set(base, (size = sizeWith(base)))
    const sizeOfRecord = (record: MemberRecord): number => {
      if (!records.has(record)) records.set(record, sizeWith([record]) - sizeWith([]))
      return records.get(record) as number
    }
    return now.reduce((sum, record, i) => sum + sizeOfRecord(record) - sizeOfRecord(before[i] as MemberRecord), size)
  }
  return { wire, sizeOf, packetBudget: packets.packetBudget }
}

/**
 * The prefix bytes that distinguish datagrams, stream requests, stream responses and envelopes on the simulated
 * network.
 */
const KINDS = { packet: 0, request: 1, response: 2, envelope: 3 } as const

/** Placeholder bytes for an envelope's checksum and type byte. The transport's own headers are not simulated. */
const ENVELOPE_HEADER = new Uint8Array(CHECKSUM_SIZE + 1)

/** Encodes and decodes envelopes. It can decode a protocol only after `encode` has seen that protocol. */
class EnvelopeCodec {
  readonly #addresses: Addresses
  readonly #protocols = new Map<number, Protocol>()
  readonly #writer = new MsgpackWriter()
  readonly #counter = new ByteCounter()

  constructor(addresses: Addresses) {
    this.#addresses = addresses
  }

  sizeOf(envelope: Envelope): number {
    this.#counter.truncate(ENVELOPE_HEADER.length)
    writeEnvelope(this.#counter, envelope, this.#addresses)
    return this.#counter.length
  }

  /** Encodes an envelope. The result is valid only until the next call. */
  encode(envelope: Envelope): Uint8Array {
    this.#protocols.set(envelope.protocol.id, envelope.protocol)
    this.#writer.truncate(0)
    this.#writer.raw(ENVELOPE_HEADER)
    writeEnvelope(this.#writer, envelope, this.#addresses)
    return this.#writer.view()
  }

  decode(bytes: Uint8Array): Envelope {
    return readEnvelope(bytes, this.#protocols, this.#addresses, ENVELOPE_HEADER.length)
  }
}

function tryDecode(read: () => Message): Message | undefined {
  try {
    return read()
  } catch (error) {
    if (error instanceof WireError) return undefined
    throw error
  }
}

function withKindPrefix(kind: number, bytes: Uint8Array): Uint8Array {
  const all = new Uint8Array(1 + bytes.length)
  all[0] = kind
  all.set(bytes, 1)
  return all
}

const STREAM_ROLES: Readonly<Record<number, 'dialer' | 'acceptor'>> = {
  [SWIM_TAGS.pushPull]: 'dialer',
  [SWIM_TAGS.streamPing]: 'dialer',
  [SWIM_TAGS.pushPullReply]: 'acceptor',
  [SWIM_TAGS.streamAck]: 'acceptor',
}
