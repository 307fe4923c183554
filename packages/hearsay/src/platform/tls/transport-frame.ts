import { ByteReader, ByteWriter, WireError } from 'hearsay-common'

/** One frame of Alertmanager's TLS transport. It either holds a packet or marks the start of a memberlist stream. */
export interface TransportFrame {
  readonly kind: 'stream' | 'packet'
  /** The sender's listening address, as `host:port`. */
  readonly from: string
  readonly message: Uint8Array
}

/** The size of each frame's length prefix, a little-endian uint32. */
export const FRAME_HEADER_BYTES = 4
const VERSION = 'v0.1.0'
/** The protobuf tags: a field's number times 8, plus its wire type. Type 0 is a varint, and type 2 has a length prefix. */
const TAGS = { version: 10, kind: 16, from: 26, message: 34 } as const
const KINDS = ['stream', 'packet'] as const

/** Encodes a frame, including its length prefix. */
export function encodeTransportFrame({ kind, from, message }: TransportFrame): Uint8Array {
  const writer = new ByteWriter()
  writer.integer(TAGS.version)
  writer.text(VERSION)
  if (kind !== 'stream') {
    writer.integer(TAGS.kind)
    writer.integer(KINDS.indexOf(kind))
  }
  if (from !== '') {
    writer.integer(TAGS.from)
    writer.text(from)
  }
  if (message.length > 0) {
    writer.integer(TAGS.message)
    writer.bytes(message)
  }
  const body = writer.toBytes()
  const unit = new Uint8Array(FRAME_HEADER_BYTES + body.length)
  new DataView(unit.buffer).setUint32(0, body.length, true)
  unit.set(body, FRAME_HEADER_BYTES)
  return unit
}

/**
 * Decodes a frame. `bytes` must not include the length prefix.
 * @throws WireError
 */
export function decodeTransportFrame(bytes: Uint8Array): TransportFrame {
  let version = ''
  let kind = 0
  let from = ''
  let message: Uint8Array = new Uint8Array(0)
  try {
    for (const reader = new ByteReader(bytes); !reader.isAtEnd; ) {
      const tag = reader.integer('a tag')
      if (tag === TAGS.version) version = reader.text('the version')
      else if (tag === TAGS.kind) kind = reader.integer('the kind')
      else if (tag === TAGS.from) from = reader.text('the sender')
      else if (tag === TAGS.message) message = reader.bytes('the message')
      else if (tag % 8 === 0) reader.integer('an unknown field')
      else if (tag % 8 === 2) reader.bytes('an unknown field')
      else reader.fail(`the tag ${tag} is unknown`)
    }
  } catch (error) {
    throw new WireError('ERR_MALFORMED', `malformed transport frame: ${(error as Error).message}`)
  }
  const known = KINDS[kind]
  if (version !== VERSION)
    throw new WireError('ERR_MALFORMED', `unsupported transport version "${version}", expected ${VERSION}`)
  if (known === undefined) throw new WireError('ERR_MALFORMED', `unknown transport frame kind ${kind}`)
  return { kind: known, from, message }
}
