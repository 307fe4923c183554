import type { PeerId } from '../core/env.ts'
import { BYTES, FLAG, list, PEER, record, UINT } from '../core/fields.ts'
import type { Protocol } from '../core/protocol.ts'
import { deriveSecret } from './keyring.ts'

/** The path of a message: the sender, the relays and the receiver. */
export type Route = readonly PeerId[]

/** The maximum number of members on a route: the two ends and three relays. */
export const MAX_ROUTE_LENGTH = 5
/** The limit on the bytes in one segment. */
export const MAX_SEGMENT_BYTES = 16_384
/**
 * The number of send queues for each next hop. Senders are spread over the queues, so that one busy sender does not
 * delay all others.
 */
const QUEUES = 8

/** The message tags of {@link TUNNEL_PROTOCOL}. */
export const TUNNEL_TAGS = { probe: 0, reply: 1, segment: 2, reset: 3 } as const

/** Tests a route. The receiver replies along the same route. */
interface Probe {
  readonly tag: typeof TUNNEL_TAGS.probe | typeof TUNNEL_TAGS.reply
  readonly route: Route
  readonly nonce: number
  readonly round: number
}

/** A part of a connection's byte stream, exactly as TCP would have carried it. */
export interface Segment {
  readonly tag: typeof TUNNEL_TAGS.segment
  readonly route: Route
  /** The connection's random id. */
  readonly token: number
  /**
   * The sequence number of this segment's route. It increases with every route change, and both ends use the route with
   * the highest number.
   */
  readonly epoch: number
  readonly offset: number
  /** How many bytes this message's sender has received on the stream. The end of the stream counts as one byte. */
  readonly ack: number
  /** Whether the segment opens a new connection. */
  readonly isFirst: boolean
  /** Whether the stream ends after these bytes. */
  readonly isLast: boolean
  readonly bytes: Uint8Array
}

/** Tells the receiver that the sender has no connection with the given token. */
interface Reset {
  readonly tag: typeof TUNNEL_TAGS.reset
  readonly route: Route
  readonly token: number
}

/** A message of {@link TUNNEL_PROTOCOL}. */
export type TunnelMessage = Probe | Segment | Reset

/** The header that each end sends first when a connection moves back to a direct TCP socket. */
export interface Resumption extends Position {
  /** A MAC that authenticates this header, which is not encrypted. */
  readonly mac: Uint8Array
}
type Position = Pick<Segment, 'token' | 'epoch' | 'offset' | 'ack'>

/** The size of an encoded {@link Resumption}: the connection marker, a zero byte, four doubles and the MAC. */
export const RESUMPTION_BYTES = 50
const MAC_BYTES = 16
const RESUMPTION_MARKER = 0x6800

/** Encodes a {@link Resumption}. */
export function writeResumption(position: Position, secret: Uint8Array): Uint8Array {
  const { token, epoch, offset, ack } = position
  const bytes = new Uint8Array(RESUMPTION_BYTES)
  const view = new DataView(bytes.buffer)
  view.setUint16(0, RESUMPTION_MARKER)
  for (const [i, value] of [token, epoch, offset, ack].entries()) view.setFloat64(2 + 8 * i, value)
  bytes.set(macOf(position, secret), RESUMPTION_BYTES - MAC_BYTES)
  return bytes
}

/**
 * Decodes the {@link Resumption} at the start of a socket's first chunk. Returns `undefined` if there is no valid one.
 */
export function readResumption(chunk: Uint8Array): Resumption | undefined {
  const view = new DataView(chunk.buffer, chunk.byteOffset, chunk.length)
  if (chunk.length < RESUMPTION_BYTES || view.getUint16(0) !== RESUMPTION_MARKER) return undefined
  const values = [2, 10, 18, 26].map((at) => view.getFloat64(at))
  const [token = 0, epoch = 0, offset = 0, ack = 0] = values
  if (!values.every((n) => Number.isInteger(n) && n >= 0 && n < 2 ** 52)) return undefined
  return { token, epoch, offset, ack, mac: chunk.subarray(RESUMPTION_BYTES - MAC_BYTES, RESUMPTION_BYTES) }
}

/** Returns whether the MAC of a {@link Resumption} matches `secret`. The comparison takes constant time. */
export function isAuthentic(resumption: Resumption, secret: Uint8Array): boolean {
  return macOf(resumption, secret).reduce((bits, byte, i) => bits | (byte ^ (resumption.mac[i] as number)), 0) === 0
}

function macOf({ token, epoch, offset, ack }: Position, secret: Uint8Array): Uint8Array {
  return deriveSecret(secret, `hearsay resumption ${token} ${epoch} ${offset} ${ack}`).subarray(0, MAC_BYTES)
}

const route = list(PEER, MAX_ROUTE_LENGTH)
const probe = record<Omit<Probe, 'tag'>>({ route, nonce: UINT, round: UINT })

/**
 * The protocol that tunnels a connection through other members. It has no layer, because the transport implements it.
 */
export const TUNNEL_PROTOCOL: Protocol<TunnelMessage> = {
  name: 'tunnel',
  id: 46,
  version: 1,
  tags: TUNNEL_TAGS,
  codecs: {
    [TUNNEL_TAGS.probe]: probe,
    [TUNNEL_TAGS.reply]: probe,
    [TUNNEL_TAGS.segment]: record({
      route,
      token: UINT,
      epoch: UINT,
      offset: UINT,
      ack: UINT,
      isFirst: FLAG,
      isLast: FLAG,
      bytes: BYTES,
    }),
    [TUNNEL_TAGS.reset]: record({ route, token: UINT }),
  },
  maxMessageBytes: MAX_SEGMENT_BYTES + 256,
  trafficClass: (message) => ('nonce' in message ? 'control' : 'messages'),
  queueKey: (message) => (message.route[0] ?? 0) % QUEUES,
}
