import type { PeerId } from '../core/env.ts'
import { BYTES, FLAG, list, PEER, record, UINT } from '../core/fields.ts'
import type { Protocol } from '../core/protocol.ts'

/** The members that a message passes, from its sender to its receiver, both included. */
export type Route = readonly PeerId[]

/** A route has at most three relays. */
export const MAX_ROUTE_LENGTH = 5
/** The limit on the bytes in one segment. */
export const MAX_SEGMENT_BYTES = 16_384
/** The send queues per next hop. The senders share them, so that one busy sender does not delay all others. */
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
  /** Increases whenever an end chooses a route. The other end follows the route of the highest epoch. */
  readonly epoch: number
  readonly offset: number
  /** How much of the other direction has been read. Its end counts as one byte. */
  readonly ack: number
  /** Whether the segment opens a new connection. */
  readonly isFirst: boolean
  /** Whether the stream ends after these bytes. */
  readonly isLast: boolean
  readonly bytes: Uint8Array
}

/** The sender has no connection with this token. */
interface Reset {
  readonly tag: typeof TUNNEL_TAGS.reset
  readonly route: Route
  readonly token: number
}

/** A message of {@link TUNNEL_PROTOCOL}. */
export type TunnelMessage = Probe | Segment | Reset

const route = list(PEER, MAX_ROUTE_LENGTH)
const probe = record<Omit<Probe, 'tag'>>({ route, nonce: UINT, round: UINT })

/** Carries a connection through other members. The transport itself speaks it, so it has no layer. */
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
