import { COORDINATE, encodeValue, type GoCodec, MsgpackReader } from 'hearsay-common/msgpack'
import { CHECKSUM_SIZE, skipChecksum } from '../../packages/hearsay/src/codec/frame/checksum.ts'
import { readCompound } from '../../packages/hearsay/src/codec/frame/compound.ts'
import { COMPRESS_BODY } from '../../packages/hearsay/src/codec/frame/compression.ts'
import { LzwDecoder } from '../../packages/hearsay/src/codec/frame/lzw-decoder.ts'
import { LzwEncoder } from '../../packages/hearsay/src/codec/frame/lzw-encoder.ts'
import { decodeTags, encodeTags } from '../../packages/hearsay/src/codec/index.ts'
import * as swim from '../../packages/hearsay/src/codec/memberlist/bodies.ts'
import * as serf from '../../packages/hearsay/src/codec/serf/bodies.ts'
import { count } from './count.ts'
import { vectorCipher } from './vector-cipher.ts'
import { bytesOf, difference, fromHex, toHex, type Tree, type Vector } from './vector-files.ts'

/** The codec for each memberlist message type. */
export const SWIM_CODECS: Readonly<Record<number, GoCodec<unknown>>> = asCodecs({
  0: swim.PING,
  1: swim.INDIRECT_PING,
  2: swim.ACK,
  3: swim.ACCUSATION, // the hearsay-only field is omitted when false, and is covered by MessageCheck
  4: swim.ALIVE,
  5: swim.ACCUSATION,
  11: swim.NACK,
  13: swim.ERR,
})

/** The codec for each Serf message type. */
export const SERF_CODECS: Readonly<Record<number, GoCodec<unknown>>> = asCodecs({
  0: serf.LEAVE,
  1: serf.JOIN,
  2: serf.STATE,
  3: serf.USER_EVENT,
  4: serf.QUERY,
  5: serf.QUERY_RESPONSE,
  6: serf.CONFLICT_RESPONSE,
  7: serf.KEY_REQUEST,
  8: serf.KEY_RESPONSE,
  9: serf.RELAY_HEADER,
})

/**
 * Checks each layer and struct of a vector separately: it must decode to the recorded value and re-encode to the same
 * bytes.
 */
export class StructCheck {
  decoded = 0
  reencoded = 0
  readonly failures: string[] = []
  /** The reasons that input was not re-encoded, with counts. */
  readonly skipped: Map<string, number> = new Map()
  readonly #encoder = new LzwEncoder()
  readonly #decoder = new LzwDecoder()
  #vector!: Vector

  check(vector: Vector): void {
    this.#vector = vector
    const bytes = fromHex(vector.hex)
    if (vector.channel === 'udp') this.#layer(bytes, vector.decoded)
    else if (vector.channel === 'user-message-payload') this.#serf(bytes, vector.decoded)
    else if (vector.channel === 'node-meta') this.#meta(bytes, vector.decoded)
    else if (vector.channel === 'lzw') this.#lzw(bytes, bytesOf(vector.decoded['raw']))
  }

  /** Checks the struct at the start of `bytes` and returns its end offset. */
  struct(codec: GoCodec<unknown>, bytes: Uint8Array, expected: unknown, label: string): number {
    const reader = new MsgpackReader().reset(bytes)
    const value = codec.read(reader)
    this.#expect(difference(value, expected), label)
    this.decoded++
    const encoded = encodeValue(codec, value)
    const original = bytes.subarray(0, reader.at)
    if (toHex(encoded) === toHex(original)) this.reencoded++
    else if (this.#vector.name.includes('v2codec')) this.#skip('go-msgpack v2 writes wider integers than necessary')
    else this.#fail(`${label}: ${toHex(encoded)} is not ${toHex(original)}`)
    return reader.at
  }

  #layer(bytes: Uint8Array, tree: Tree): void {
    const inner = tree['inner'] as Tree
    switch (tree['kind']) {
      case 'label':
        return this.#layer(bytes.subarray(2 + (bytes[1] as number)), inner)
      case 'encrypted':
        return this.#encrypted(bytes, tree)
      case 'crc': {
        const reader = new MsgpackReader().reset(bytes)
        skipChecksum(reader)
        this.#expect(reader.at === CHECKSUM_SIZE ? undefined : 'no checksum', 'crc')
        return this.#layer(bytes.subarray(CHECKSUM_SIZE), inner)
      }
      case 'compress': {
        const { Buf } = COMPRESS_BODY.read(new MsgpackReader().reset(bytes, 1))
        const plain = this.#decoder.decode(Buf, 1 << 20)
        this.#expect(difference(plain.length, tree['rawLength']), 'compress')
        this.#lzw(Buf, plain)
        return this.#layer(plain, inner)
      }
      case 'compound': {
        const { starts, ends, truncated } = readCompound(new MsgpackReader().reset(bytes, 1))
        this.#expect(difference(truncated, tree['truncated']), 'compound')
        for (const [i, part] of (tree['parts'] as Tree[]).entries())
          this.#layer(bytes.subarray(starts[i], ends[i]), part)
        return
      }
      default:
        this.#message(bytes, tree)
    }
  }

  #encrypted(bytes: Uint8Array, tree: Tree): void {
    const nonce = tree['nonce'] as string
    const cipher = vectorCipher(this.#vector.keyring ?? [], nonce, tree['version'] as number)
    const aad = fromHex(tree['aad'] as string)
    const plain = cipher.decrypt(bytes, aad)
    if (plain === undefined) return this.#fail('decryption failed')
    this.#expect(difference(toHex(plain), tree['plaintextHex']), 'plain text')
    this.decoded++
    const encoded = cipher.encrypt(plain, aad)
    if (toHex(encoded) === toHex(bytes)) this.reencoded++
    else this.#fail('re-encrypts to different bytes')
    this.#layer(plain, tree['inner'] as Tree)
  }

  #message(bytes: Uint8Array, tree: Tree): void {
    const id = tree['id'] as number
    this.#expect(difference(bytes[0], id), 'message number')
    const body = bytes.subarray(1)
    const application = tree['serf'] as Tree | undefined
    if (id === 8) this.#expect(difference(body, tree['payload']), 'payload')
    else this.struct(SWIM_CODECS[id] as GoCodec<unknown>, body, tree['body'], tree['type'] as string)
    if (application !== undefined) this.#serf(body, application)
    if (tree['serfMeta'] !== undefined) this.#meta(bytesOf((tree['body'] as Tree)['Meta']), tree['serfMeta'] as Tree)
    if (tree['serfCoordinate'] !== undefined) {
      const payload = bytesOf((tree['body'] as Tree)['Payload'])
      this.struct(COORDINATE as GoCodec<unknown>, payload.subarray(1), tree['serfCoordinate'], 'coordinate')
    }
  }

  /** @param tree - The recorded Serf message. A nil conflict response is recorded as a zero struct. */
  #serf(bytes: Uint8Array, tree: Tree): void {
    const id = tree['id'] as number
    this.#expect(difference(bytes[0], id), 'Serf type')
    const isNil = id === serf.SERF_IDS.conflictResponse && bytes[1] === 0xc0
    const end =
      1 +
      this.struct(
        SERF_CODECS[id] as GoCodec<unknown>,
        bytes.subarray(1),
        isNil ? null : tree['body'],
        tree['type'] as string,
      )
    if (tree['relayed'] !== undefined) this.#serf(bytes.subarray(end), tree['relayed'] as Tree)
    else this.#expect(difference(end, bytes.length), 'length')
  }

  #meta(meta: Uint8Array, tree: Tree): void {
    const tags = decodeTags(meta)
    this.#expect(difference(tags, tree['tags']), 'tags')
    this.decoded++
    if (meta[0] !== 0xff) this.#skip('the legacy role format is never written')
    else if (toHex(encodeTags(tags)) === toHex(meta)) this.reencoded++
    else if (Object.keys(tags).length > 1) this.#skip('tags in the random order of a Go map')
    else this.#fail('tags re-encode to different bytes')
  }

  #lzw(packed: Uint8Array, plain: Uint8Array): void {
    this.#expect(difference(toHex(this.#decoder.decode(packed, 1 << 20)), toHex(plain)), 'decompressed')
    this.decoded++
    if (toHex(this.#encoder.encode(plain)) === toHex(packed)) this.reencoded++
    else this.#fail('recompresses to different bytes')
  }

  #expect(mismatch: string | undefined, label: string): void {
    if (mismatch !== undefined) this.#fail(`${label}${mismatch}`)
  }

  #skip(reason: string): void {
    count(this.skipped, reason)
  }

  #fail(text: string): void {
    this.failures.push(`${this.#vector.file} ${this.#vector.name}: ${text}`)
  }
}

function asCodecs(codecs: Readonly<Record<number, unknown>>): Readonly<Record<number, GoCodec<unknown>>> {
  return codecs as Readonly<Record<number, GoCodec<unknown>>>
}
