import { connect, createServer, type Server, type Socket } from 'node:net'
import type { PeerId } from '../../core/env.ts'

/** The transport for a node's streams: plain TCP or TLS. */
export interface StreamTransport {
  /** @param onReady - Called once the connection is writable and, with TLS, the peer is authenticated. */
  connect(host: string, port: number, onReady: () => void): Socket
  /** @param onConnection - Called for each accepted connection; with TLS, after the peer is authenticated. */
  createServer(onConnection: (socket: Socket) => void): Server
}

/** Plain TCP, as in memberlist. Any peer may connect, and confidentiality depends on the cluster key. */
export const PLAIN_STREAMS: StreamTransport = {
  connect: (host, port, onReady) => connect({ host, port }, onReady),
  createServer: (onConnection) => createServer({ allowHalfOpen: true }, onConnection),
}

/** The transport for packets: UDP or a substitute. */
export interface PacketSocket {
  onPacket(handle: (bytes: Uint8Array, from: PeerId) => void): void
  send(bytes: Uint8Array, to: PeerId): void
  close(): Promise<void>
}
