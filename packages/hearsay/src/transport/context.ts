import type { SocketBudget } from 'hearsay-common/io'
import type { PeerId } from '../core/env.ts'
import type { ClusterGuard } from './cluster-guard.ts'
import type { DropLog } from './drop-log.ts'
import type { ReceiveBudget, SendBudget } from './memory-budgets.ts'
import type { PacketSigner } from './packet-signer.ts'
import type { TransportOptions } from './ports.ts'
import type { DeliveryLoop } from './scheduler.ts'
import type { StormControl } from './storm-control.ts'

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
  /** TCP connections that were closed because a limit on their number or their memory was reached. */
  streamsRejected: number
  /** The part of `packetsSent` that used a persistent TCP connection instead of UDP. */
  connectionPacketsSent: number
  connectionPacketsReceived: number
  /** The bytes that this node has forwarded between members that cannot reach each other. */
  bytesRelayed: number
}

/** The state shared by the parts of one node's transport. */
export interface TransportContext extends TransportOptions {
  readonly counters: TrafficCounters
  /** Undefined unless the node runs in strict mode. */
  readonly signer: PacketSigner | undefined
  /** Discarded input, and messages that could not be sent. */
  readonly drops: DropLog
  readonly unsent: DropLog
  readonly guard: ClusterGuard
  readonly loop: DeliveryLoop
  readonly control: StormControl
  /** Inbound streams and connections whose peer has not shown that it has the key. */
  readonly unauthenticated: SocketBudget
  readonly sendBudget: SendBudget
  readonly receiveBudget: ReceiveBudget
  /** The keys to use for peers that do not have the primary key. */
  readonly peerKeys: ReadonlyMap<PeerId, Uint8Array>
}

/** Counts a socket that is closed because of a limit, and warns about it. */
export function reportEviction({ counters, drops }: TransportContext, host: string, reason: string): void {
  counters.streamsRejected++
  drops.warn('ERR_TOO_MANY_CONNECTIONS', `closed a connection: ${reason}`, host)
}
