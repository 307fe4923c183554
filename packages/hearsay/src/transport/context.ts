import type { PeerId } from '../core/env.ts'
import type { DropLog } from './drop-log.ts'
import type { TransportOptions } from './ports.ts'
import type { DeliveryLoop } from './scheduler.ts'

/** The counters of `TransportStats` that the parts of the transport update. */
export interface TrafficCounters {
  /** Datagrams, and records on connections. A packet can carry several messages. */
  packetsSent: number
  packetsReceived: number
  /** The bytes of all datagrams, streams and connections, without IP, UDP and TCP headers. */
  bytesSent: number
  bytesReceived: number
  /** The request-response streams that this node dialed. */
  streamsOpened: number
  /** Inbound TCP connections of any kind. */
  streamsAccepted: number
  /**
   * Inbound TCP connections that were closed because a limit was reached: 128 request-response streams, 256 unfinished
   * handshakes or 1024 persistent connections.
   */
  streamsRejected: number
  /** The part of `packetsSent` that used a persistent TCP connection instead of UDP. */
  connectionPacketsSent: number
  connectionPacketsReceived: number
}

/** What the parts of one node's transport share. */
export interface TransportContext extends TransportOptions {
  readonly counters: TrafficCounters
  /** Discarded input, and messages that could not be sent. */
  readonly drops: DropLog
  readonly unsent: DropLog
  readonly loop: DeliveryLoop
  /** The keys to use for peers that do not have the primary key. */
  readonly peerKeys: ReadonlyMap<PeerId, Uint8Array>
}
