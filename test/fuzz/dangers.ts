import { MsgpackReader } from 'hearsay-common/msgpack'
import { CHECKSUM, CHECKSUM_SIZE } from '../../packages/hearsay/src/codec/frame/checksum.ts'
import { COMPOUND, readCompound } from '../../packages/hearsay/src/codec/frame/compound.ts'
import { COMPRESS, COMPRESS_BODY } from '../../packages/hearsay/src/codec/frame/compression.ts'
import { LzwDecoder } from '../../packages/hearsay/src/codec/frame/lzw-decoder.ts'
import {
  ALIVE,
  PUSH_PULL_HEADER,
  PUSH_PULL_NODE,
  USER_HEADER,
} from '../../packages/hearsay/src/codec/memberlist/bodies.ts'
import { WIRE_IDS } from '../../packages/hearsay/src/codec/memberlist/message-ids.ts'

const LIMIT = 1 << 26
const VERSIONS = 6

/**
 * Describes anything in a datagram that would crash a Go peer, or returns `undefined`. Pass the bytes without label and
 * encryption.
 */
export function dangerInPacket(bytes: Uint8Array): string | undefined {
  if (bytes.length === 0) return 'an empty message'
  switch (bytes[0]) {
    case CHECKSUM:
      return bytes.length <= CHECKSUM_SIZE
        ? 'a checksum without a message'
        : dangerInPacket(bytes.subarray(CHECKSUM_SIZE))
    case COMPRESS:
      return dangerInPacket(inflated(bytes))
    case COMPOUND:
      return dangerInParts(bytes)
    case WIRE_IDS.alive:
      return dangerInVersions(ALIVE.read(new MsgpackReader().reset(bytes, 1)).Vsn)
    default:
      return undefined
  }
}

/** Like {@link dangerInPacket}, for one side of a stream. */
export function dangerInStream(bytes: Uint8Array): string | undefined {
  if (bytes.length === 0) return 'an empty message'
  if (bytes[0] === COMPRESS) return dangerInStream(inflated(bytes))
  const reader = new MsgpackReader().reset(bytes, 1)
  if (bytes[0] === WIRE_IDS.user) return dangerInLength(USER_HEADER.read(reader).UserMsgLen, reader.remaining)
  return bytes[0] === WIRE_IDS.pushPull ? dangerInTable(reader) : undefined
}

function dangerInTable(reader: MsgpackReader): string | undefined {
  const header = PUSH_PULL_HEADER.read(reader)
  for (let i = 0; i < header.Nodes; i++) {
    const danger = dangerInVersions(PUSH_PULL_NODE.read(reader).Vsn)
    if (danger !== undefined) return danger
  }
  return dangerInLength(header.UserStateLen, reader.remaining)
}

function dangerInParts(bytes: Uint8Array): string | undefined {
  const { starts, ends } = readCompound(new MsgpackReader().reset(bytes, 1))
  return starts.map((start, i) => dangerInPacket(bytes.subarray(start, ends[i]))).find((danger) => danger !== undefined)
}

function dangerInVersions({ length }: Uint8Array): string | undefined {
  return length === 0 || length === VERSIONS ? undefined : `versions of ${length} bytes`
}

function dangerInLength(declared: number, actual: number): string | undefined {
  return declared === actual ? undefined : `a declared length of ${declared} with ${actual} bytes remaining`
}

function inflated(bytes: Uint8Array): Uint8Array {
  return new LzwDecoder().decode(COMPRESS_BODY.read(new MsgpackReader().reset(bytes, 1)).Buf, LIMIT)
}
