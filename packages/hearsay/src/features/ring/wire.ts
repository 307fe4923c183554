import { badOption, ByteWriter, checkString, hasLoneSurrogate, HearsayError, Slab, utf8Length } from 'hearsay-common'
import { type Codec, decodeValue, encodeValue, SchemaCodec } from '../../plugin-api/codec.ts'

const MAX_KEY_BYTES = 1024
const MAX_VALUE_BYTES = 15 * 1024 * 1024
const SLAB = new Slab()

/** The ring of a sharded map has the map's name after this prefix. */
export const MAP_PREFIX = 'map:'

/** The RPC methods that rings use. Each payload starts with the ring's name. */
export const METHODS = {
  request: 'hearsay.ring.request',
  /**
   * A request that is sent from inside a handler. If its key is moving, waiting could cause a deadlock, so the key's
   * old owner may serve it instead (see `Loans`).
   */
  nested: 'hearsay.ring.nested',
  borrow: 'hearsay.ring.borrow',
  handoff: 'hearsay.ring.handoff',
  claim: 'hearsay.ring.claim',
  deleteState: 'hearsay.ring.delete',
  /** Asks which shards a member has served lately. See `StandIns`. */
  served: 'hearsay.ring.served',
} as const

/**
 * The reply types, stored in a reply's first byte. In a `served` reply, the response follows that byte. In a `moved` or
 * `lent` reply, the name of the next member to ask follows it.
 */
export const REPLIES = { served: 0, moved: 1, busy: 2, noHandler: 3, lent: 4 } as const

/** Returns the reply to a request. */
export function reply(kind: number, body: Uint8Array = new Uint8Array(0)): Uint8Array {
  const bytes = SLAB.allocate(1 + body.length)
  bytes[0] = kind
  bytes.set(body, 1)
  return bytes
}

/** Starts the payload of a call, or without a ring that of a response. */
export function writerFor(ring?: string): ByteWriter {
  const writer = new ByteWriter(SLAB)
  if (ring !== undefined) writer.text(ring)
  return writer
}

/** @throws {HearsayError} `ERR_BAD_OPTION` unless the key is a string that UTF-8 can encode. */
export function checkWellFormed(key: string): void {
  if (hasLoneSurrogate(checkString('a key', key)))
    throw badOption('the key contains half of a surrogate pair, which UTF-8 cannot encode')
}

/** @throws {HearsayError} `ERR_BAD_OPTION` or `ERR_TOO_LARGE` */
export function checkKey(key: string): void {
  checkWellFormed(key)
  if (3 * key.length <= MAX_KEY_BYTES || utf8Length(key) <= MAX_KEY_BYTES) return
  throw new HearsayError('ERR_TOO_LARGE', `a key has ${utf8Length(key)} bytes, but the limit is ${MAX_KEY_BYTES}`)
}

type Part = 'request' | 'response' | 'state'
type Codecs = { readonly codecs: Readonly<Record<Part, Codec<unknown>>> }

/**
 * Encodes a request, response or state. The first byte says whether a value follows. `undefined` is normally encoded as
 * that byte alone. A codec with a schema is the exception: it receives `undefined` and can reject it.
 * @throws {HearsayError} `ERR_TOO_LARGE`, or the codec's error.
 */
export function encode({ codecs }: Codecs, value: unknown, kind: Part): Uint8Array {
  if (value === undefined && !(codecs[kind] instanceof SchemaCodec)) return Uint8Array.of(0)
  const body = encodeValue(codecs[kind], value)
  if (body.length > MAX_VALUE_BYTES)
    throw new HearsayError('ERR_TOO_LARGE', `the ${kind} has ${body.length} bytes, but the limit is ${MAX_VALUE_BYTES}`)
  const bytes = new Uint8Array(1 + body.length)
  bytes[0] = 1
  bytes.set(body, 1)
  return bytes
}

/** Reverses {@link encode}. @throws {HearsayError} `ERR_UNDECODABLE` */
export function decode({ codecs }: Codecs, bytes: Uint8Array, kind: Part): unknown {
  if (bytes[0] !== 1 && !(codecs[kind] instanceof SchemaCodec)) return undefined
  return decodeValue(codecs[kind], bytes.subarray(1), `the ${kind} from another member of the ring`)
}
