import type { SocketBudget } from 'hearsay-common/io'
import type { PeerId } from '../core/env.ts'
import type { ClusterGuard } from './cluster-guard.ts'
import type { DropLog } from './drop-log.ts'
import type { ReceiveBudget, SendBudget } from './memory-budgets.ts'
import type { PacketSigner } from './packet-signer.ts'
import type { TransportOptions } from './ports.ts'
import type { DeliveryLoop } from './scheduler.ts'
import type { StormControl } from './storm-control.ts'

/** The `TransportStats` counters that are updated by the transport's components. */
export interface TrafficCounters {
  /** The number of packets sent. A packet is a datagram or a record on a connection, and can carry several messages. */
  packetsSent: number
  packetsReceived: number
  /** The bytes sent in datagrams, streams and connections, excluding IP, UDP and TCP headers. */
  bytesSent: number
  bytesReceived: number
  /** The request-response streams that this node dialed. */
  streamsOpened: number
  /** The number of inbound TCP connections that this node accepted, regardless of their kind. */
  streamsAccepted: number
  /** The number of TCP connections that were closed because of a connection limit or a memory limit. */
  streamsRejected: number
  /** How many of the `packetsSent` went over a persistent TCP connection instead of UDP. */
  connectionPacketsSent: number
  connectionPacketsReceived: number
  /** The bytes that this node has forwarded between members that cannot reach each other. */
  bytesRelayed: number
}

/** The state shared by the parts of one node's transport. */
export interface TransportContext extends TransportOptions {
  readonly counters: TrafficCounters
  /** Signs and verifies packets. Undefined unless the node runs in strict mode. */
  readonly signer: PacketSigner | undefined
  /** Counts the input that was discarded. */
  readonly drops: DropLog
  readonly unsent: DropLog
  readonly guard: ClusterGuard
  readonly loop: DeliveryLoop
  readonly control: StormControl
  /** Limits the number of inbound sockets whose peer has not yet authenticated with the cluster key. */
  readonly unauthenticated: SocketBudget
  readonly sendBudget: SendBudget
  readonly receiveBudget: ReceiveBudget
  /** The encryption key to use for each peer that does not have the primary key. */
  readonly peerKeys: ReadonlyMap<PeerId, Uint8Array>
}

/** Records that a limit caused a socket to be closed, and logs a warning. */
export function reportEviction({ counters, drops }: TransportContext, host: string, reason: string): void {
  counters.streamsRejected++
  drops.warn('ERR_TOO_MANY_CONNECTIONS', `closed a connection: ${reason}`, host)
}
