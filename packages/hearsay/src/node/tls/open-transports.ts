import type { WireError } from '../../codec/index.ts'
import type { AddressBook } from '../../core/address-book.ts'
import type { Transport } from '../api.ts'
import { AlertmanagerTransport } from './alertmanager-transport.ts'
import type { TlsFiles } from './credentials.ts'
import { type PacketSocket, PLAIN_STREAMS, type StreamTransport } from './stream-transport.ts'
import { type TlsListener, TlsStreams } from './tls-streams.ts'

/** Options for {@link openTransports}. */
export interface OpenTransportsOptions extends TlsListener {
  readonly book: AddressBook
  readonly transport: Transport
  readonly tls: TlsFiles | undefined
  readonly timeoutMs: number
  /** Returns this node's advertised `host:port`. */
  readonly self: () => string
  onBadFrame(error: WireError, host: string): void
}

/** The transports for a node's streams and packets. */
export interface SocketTransports {
  readonly streams: StreamTransport
  /** Replaces UDP if the configured transport carries packets itself. */
  readonly packets: PacketSocket | undefined
  readonly tls: TlsStreams | undefined
}

/**
 * Creates the transports that the options select.
 * @throws {HearsayError} `ERR_BAD_CERTIFICATE`.
 */
export function openTransports(options: OpenTransportsOptions): SocketTransports {
  const tls = options.tls && new TlsStreams(options.tls, options.timeoutMs, options)
  const streams = tls ?? PLAIN_STREAMS
  if (options.transport !== 'alertmanager-tls') return { streams, packets: undefined, tls }
  const transport = new AlertmanagerTransport({ ...options, streams })
  return { streams: transport, packets: transport, tls }
}
