import { connect, createServer, type Server, type Socket } from 'node:net'
import type { PeerId } from '../../core/env.ts'

/** What the streams of a node run over: TCP as it is, or TLS. */
export interface StreamTransport {
  /** @param onReady called once what is written can go out, and the other side is who it should be */
  connect(host: string, port: number, onReady: () => void): Socket
  /** @param onConnection is given each connection whose other side is who it should be */
  createServer(onConnection: (socket: Socket) => void): Server
}

/** memberlist's way: whoever connects is taken. What is secret is sealed with the key. */
export const PLAIN_STREAMS: StreamTransport = {
  connect: (host, port, onReady) => connect({ host, port }, onReady),
  createServer: (onConnection) => createServer({ allowHalfOpen: true }, onConnection),
}

/** What packets are sent over: UDP, or something in its place. */
export interface PacketSocket {
  onPacket(handle: (bytes: Uint8Array, from: PeerId) => void): void
  send(bytes: Uint8Array, to: PeerId): void
  close(): Promise<void>
}
