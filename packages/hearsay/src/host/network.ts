import type { DropCode, FindingCode, NodeWarning } from 'hearsay-common'
import type { AddressBook } from '../core/address-book.ts'
import type { PeerId } from '../core/env.ts'

/**
 * A host's UDP socket and TCP port. It moves bytes and knows nothing about messages or members.
 *
 * No method calls a listener synchronously. Bytes passed in either direction are never modified afterwards. They are
 * plain `Uint8Array`s, never `Buffer`s. Callers expect `slice()` to copy, and a `Buffer`'s `slice()` does not.
 */
export interface Network {
  readonly book: AddressBook
  /** The address that this node advertises. Outgoing packets might have a different source address. */
  readonly self: PeerId
  /** The port that this node listens on. */
  readonly port: number
  /** Whether the network can send UDP datagrams. If false, all packets must be sent over connections. */
  readonly hasDatagrams: boolean
  /** When the TLS certificate expires, in milliseconds since the Unix epoch. */
  readonly certificateExpiresAt: number | undefined
  /** Unresolved problems with the TLS files. */
  readonly findings?:
    | readonly { readonly code: FindingCode; readonly message: string; readonly advice: string }[]
    | undefined
  /**
   * The maximum number of inbound sockets per category, such as unauthenticated connections. Defined only if the host
   * has a limit on open files.
   */
  readonly maxSocketsPerGroup?: number
  /** Starts delivering input. */
  listen(listener: NetworkListener): void
  /** Sends a datagram, which may be lost. */
  send(bytes: Uint8Array, to: PeerId): void
  /** Opens a TCP connection. There is no timeout: the caller must destroy a socket that takes too long. */
  connect(to: PeerId, listener: SocketListener): Socket
  /**
   * Resolves a host name or numeric address to peers. Rejects if the lookup fails. The error code is `ENOTFOUND` if the
   * name does not exist.
   */
  resolve(host: string, port: number): Promise<readonly PeerId[]>
}

/** Receives the input of a {@link Network}. */
export interface NetworkListener {
  /**
   * Called for each received datagram.
   * @param source - The datagram's source address. It may differ from the sender's advertised address.
   */
  onDatagram(bytes: Uint8Array, source: PeerId): void
  /** Accepts an inbound connection by returning its listener, or rejects it by returning `undefined`. */
  onSocket(socket: Socket, ip: Uint8Array, port: number): SocketListener | undefined
  /** Called when the network discards input, such as a TLS connection without a valid certificate. */
  onDrop(warning: NodeWarning & { readonly code: DropCode }): void
  onWarning(warning: NodeWarning): void
}

/** A TCP connection. Each direction closes separately. */
export interface Socket {
  /** Returns whether the socket is done with the buffers of all writes. */
  isFlushed?(): boolean
  /**
   * Queues bytes. Returns false if the send buffer is now full; `onDrain` is then called when the buffer is empty.
   * @param hasMore - Whether another write follows at once, so that both writes can share a system call.
   */
  write(bytes: Uint8Array, hasMore?: boolean): boolean
  /** Sends the queued bytes, and then closes the sending side. The socket can still receive data. */
  end(): void
  /** Closes both directions at once and discards the queued bytes. `onClose` follows. */
  destroy(): void
  /** Stops reading, so that the peer's send buffer fills up. */
  pause(): void
  resume(): void
}

/** Receives the events of a {@link Socket}. */
export interface SocketListener {
  /** The peer's kernel has accepted an outbound socket. A host without TLS need not call it, because `onConnect` follows. */
  onAccepted?(): void
  /** An outbound socket has become writable. With TLS, the peer's certificate has been verified. */
  onConnect(): void
  onData(chunk: Uint8Array): void
  onDrain(): void
  /** The peer has closed its sending direction. */
  onEnd(): void
  /**
   * The final callback. It runs when both directions have ended, when the socket is destroyed, or when the socket
   * fails. `error` is set if the socket failed.
   */
  onClose(error?: SocketError): void
}

/** The reason that a socket failed. */
export interface SocketError {
  readonly message: string
  /** Whether the connection was refused: the machine is reachable, but nothing listens on the port. */
  readonly refused: boolean
  /** Whether the peer has answered, but the TLS handshake has failed. */
  readonly isUntrusted?: boolean
}
