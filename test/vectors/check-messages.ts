import type { GoCodec } from 'hearsay-common/msgpack'
import {
  PacketCodec,
  StreamCodec,
  type StreamRole,
  WireError,
  type WireOptions,
} from '../../packages/hearsay/src/codec/index.ts'
import * as swim from '../../packages/hearsay/src/codec/memberlist/bodies.ts'
import { PUSH_PULL_NODE } from '../../packages/hearsay/src/codec/memberlist/bodies.ts'
import { AddressBook } from '../../packages/hearsay/src/core/address-book.ts'
import type { Message } from '../../packages/hearsay/src/core/index.ts'
import { PACKET, type Packet, packet } from '../../packages/hearsay/src/core/message.ts'
import { SERF_CODECS, SWIM_CODECS } from './check-structs.ts'
import type { StructCheck } from './check-structs.ts'
import { count } from './count.ts'
import { vectorCipher } from './vector-cipher.ts'
import { fromHex, toHex, type Tree, type Vector } from './vector-files.ts'

/** Recorded inputs that no real node sends and that our codec rejects. */
const EXPECTED_REJECTIONS: Readonly<Record<string, string>> = {
  err: 'an error message is not allowed in a datagram',
  'indirect-nil-target': 'an indirect ping without a target is rejected',
}

/** Checks vectors end to end: bytes to messages and back, through all layers. */
export class MessageCheck {
  decoded = 0
  reencoded = 0
  readonly failures: string[] = []
  /** The reasons that decoded input did not re-encode to the same bytes, with counts. */
  readonly skipped: Map<string, number> = new Map()
  /** The reasons for expected rejections, with counts. */
  readonly rejected: Map<string, number> = new Map()

  check(vector: Vector): void {
    try {
      if (vector.channel === 'udp') this.#packet(vector)
      else if (vector.channel === 'tcp') this.#stream(vector)
    } catch (error) {
      this.failures.push(`${vector.file} ${vector.name}: ${String(error)}`)
    }
  }

  #packet(vector: Vector): void {
    const layers = layersOf(vector.decoded)
    const reason = EXPECTED_REJECTIONS[vector.name]
    if (reason !== undefined) return this.#expectRejection(vector, reason)
    const encrypted = layers.find(({ kind }) => kind === 'encrypted') as Tree | undefined
    const options = optionsOf(vector, {
      compress: layers.some(({ kind }) => kind === 'compress'),
      ...(encrypted === undefined
        ? {}
        : { cipher: vectorCipher(vector.keyring ?? [], encrypted['nonce'] as string, encrypted['version'] as number) }),
    })
    const codec = new PacketCodec(options)
    const bytes = fromHex(vector.hex)
    const message = codec.decode(bytes)
    this.decoded++
    if (codec.truncatedParts + codec.rejectedParts > 0) throw new Error('parts were lost')
    this.#countParts(message, vector.decoded)
    const isChecked = layers.some(({ kind }) => kind === 'crc')
    const encoded = codec.encode(message.tag === PACKET || !isChecked ? message : packet([message], true))
    if (toHex(encoded) === vector.hex) this.reencoded++
    else this.#explain(vector, layers)
  }

  #stream(vector: Vector): void {
    const tree = vector.decoded
    const encrypted = tree['encrypted'] as Tree | undefined
    const version = (encrypted?.['version'] as number | undefined) ?? 1
    const keys = vector.keyring ?? (vector.key === undefined ? [] : [vector.key])
    const plainLength = ((encrypted?.['lengthField'] as number | undefined) ?? 0) - 29
    const options = optionsOf(vector, {
      compress: tree['firstByte'] === 9,
      ...(encrypted === undefined ? {} : { cipher: vectorCipher(keys, encrypted['nonce'] as string, version) }),
    })
    const side: StreamRole = RESPONSE_TYPES.has(tree['id']) ? 'dialer' : 'acceptor'
    const reader = new StreamCodec(options).reader(side)
    let message: Message | undefined
    for (const byte of fromHex(vector.hex)) message = reader.push(Uint8Array.of(byte)) ?? message
    reader.end()
    if (message === undefined) throw new Error('no message')
    this.decoded++
    for (const compress of [options.compress === true, true]) {
      for (const plainBytes of version === 0 ? Array.from({ length: 16 }, (_, i) => plainLength - 1 - i) : [0]) {
        const cipher = encrypted && vectorCipher(keys, encrypted['nonce'] as string, version, plainBytes)
        const encoded = tryEncode({ ...options, compress, cipher }, message)
        if (encoded === vector.hex) {
          this.reencoded++
          return
        }
      }
    }
    if (vector.file.includes('v2codec')) this.#skip('go-msgpack v2 writes wider integers than necessary')
    else throw new Error('re-encodes to different bytes')
  }

  #expectRejection(vector: Vector, reason: string): void {
    try {
      new PacketCodec(optionsOf(vector, {})).decode(fromHex(vector.hex))
    } catch (error) {
      if (error instanceof WireError) return count(this.rejected, reason)
    }
    throw new Error('was not rejected')
  }

  #countParts(message: Message, tree: Tree): void {
    const expected = leavesOf(tree)
    const actual = message.tag === PACKET ? (message as Packet).parts.length : 1
    if (expected !== actual) throw new Error(`${actual} messages instead of ${expected}`)
  }

  #explain(vector: Vector, layers: readonly Tree[]): void {
    const compounds = layers.filter(({ kind }) => kind === 'compound')
    if (compounds.length > 1) this.#skip('nested compounds are flattened')
    else if (compounds.some(({ parts }) => (parts as unknown[]).length === 1))
      this.#skip('a single part is sent without a compound header')
    else if (compounds.some(({ parts }) => (parts as unknown[]).length > 127))
      this.#skip('more than 127 parts are not sent')
    else if (/mapped/.test(vector.name)) this.#skip('a mapped IPv4 address is sent as 4 bytes')
    else throw new Error('re-encodes to different bytes')
  }

  #skip(reason: string): void {
    count(this.skipped, reason)
  }
}

/** The message types that only the dialer reads: ack and err. */
const RESPONSE_TYPES: ReadonlySet<unknown> = new Set([2, 13])

/** Checks the consecutive structs of a stream vector. */
export function checkStreamStructs(vector: Vector, check: StructCheck): void {
  const tree = vector.decoded
  if (tree['firstByte'] !== tree['id']) return // encrypted, compressed or labeled streams are checked by MessageCheck
  const bytes = fromHex(vector.hex)
  const body = bytes.subarray(1)
  const at = (kind: unknown, from: number, expected: unknown, label: string): number =>
    from + check.struct(kind as GoCodec<unknown>, body.subarray(from), expected, label)
  if (tree['id'] === 6) {
    let end = at(swim.PUSH_PULL_HEADER, 0, tree['header'], 'header')
    for (const node of tree['nodes'] as Tree[]) end = at(PUSH_PULL_NODE, end, node, 'node')
    if (tree['serf'] !== undefined) at(SERF_CODECS[2], end + 1, (tree['serf'] as Tree)['body'], 'state')
  } else if (tree['id'] === 8) at(swim.USER_HEADER, 0, tree['header'], 'header')
  else at(SWIM_CODECS[tree['id'] as number], 0, tree['body'], tree['type'] as string)
}

function tryEncode(options: WireOptions, message: Message): string | undefined {
  try {
    return toHex(new StreamCodec(options).encode(message, 'dialer'))
  } catch {
    return undefined // the ciphertext length differs from the declared one
  }
}

function optionsOf(vector: Vector, overrides: Partial<WireOptions>): WireOptions {
  const dialect = vector.file.includes('alertmanager') ? 'memberlist' : 'serf'
  return { book: new AddressBook(), bindPort: () => 7946, label: vector.label, dialect, ...overrides }
}

function layersOf(tree: Tree): Tree[] {
  const below = [
    ...((tree['parts'] as Tree[] | undefined) ?? []),
    ...(tree['inner'] === undefined ? [] : [tree['inner'] as Tree]),
  ]
  return [tree, ...below.flatMap(layersOf)]
}

function leavesOf(tree: Tree): number {
  return layersOf(tree).filter(({ kind }) => kind === 'message').length
}
