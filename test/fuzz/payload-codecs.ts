import { deepStrictEqual } from 'node:assert'
import {
  decodeCompactBlock,
  decodeIndexes,
  encodeCompactBlock,
  encodeIndexes,
} from '../../packages/hearsay/src/codec/bip152/compact-block.ts'
import { WireError } from '../../packages/hearsay/src/codec/index.ts'
import { decodePost, encodePost, type Post } from '../../packages/hearsay/src/protocols/dissemination/repair/post.ts'

/** A codec of what travels inside messages, where the decoders of packets do not look. */
interface PayloadCodec {
  readonly corpus: readonly Uint8Array[]
  /** What can be read must be the same when it was written and read again. @throws WireError if it cannot be read */
  readonly feed: (bytes: Uint8Array) => boolean
}

const INDEXES = [[], [0], [0, 1, 5], [2, 260]]

const BLOCKS = INDEXES.map((indexes) => ({
  header: new Uint8Array(80),
  nonce: 7n,
  shortIds: new Uint8Array(6 * (indexes.at(-1) ?? 1)).fill(9),
  prefilled: indexes.map((index) => ({ index, item: Uint8Array.of(2, 4, 6) })), // each tells its own length
}))

const POSTS = INDEXES.map((origins, i) => ({
  ...{ topic: 'Bestände', author: `n${i}`, origin: 2 ** 47, sequence: 100 * i + 1, floor: i },
  after: origins.map((origin) => ({ origin, sequence: 300 })),
  body: new Uint8Array(8 * i),
}))

/** Compact blocks, the indexes of what they lack, and posts. */
export const PAYLOAD_CODECS: readonly PayloadCodec[] = [
  codecOf(BLOCKS, encodeCompactBlock, (bytes) => decodeCompactBlock(bytes, (rest) => 1 + (rest[0] ?? 0))),
  codecOf([...INDEXES, [3, 65_535]], encodeIndexes, decodeIndexes),
  codecOf(POSTS, encodePost, postOf),
]

function codecOf<T>(
  values: readonly NoInfer<T>[],
  encode: (value: T) => Uint8Array,
  decode: (bytes: Uint8Array) => T,
): PayloadCodec {
  const feed = (bytes: Uint8Array): boolean => {
    const value = decode(new Uint8Array(bytes))
    try {
      deepStrictEqual(decode(encode(value)), value)
    } catch (error) {
      throw new Error(`written again it is not the same: ${String(error)}`, { cause: error })
    }
    return true
  }
  return { corpus: values.map(encode), feed }
}

function postOf(bytes: Uint8Array): Post {
  const post = decodePost(bytes)
  if (post === undefined) throw new WireError('ERR_BAD_PACKET', 'it is no post')
  return post
}
