import type { WireError } from '../../codec/index.ts'
import type { AddressBook } from '../../core/address-book.ts'
import type { Transport } from '../api.ts'
import { AlertmanagerTransport } from './alertmanager-transport.ts'
import type { TlsFiles } from './credentials.ts'
import { type PacketSocket, PLAIN_STREAMS, type StreamTransport } from './stream-transport.ts'
import { type TlsListener, TlsStreams } from './tls-streams.ts'

/** What decides over what a node speaks. */
export interface WiresOptions extends TlsListener {
  readonly book: AddressBook
  readonly transport: Transport
  readonly tls: TlsFiles | undefined
  readonly timeoutMs: number
  /** Where this node is reached, "host:port". */
  readonly self: () => string
  onBadUnit(error: WireError, host: string): void
}

/** What a node's streams and packets go over. */
export interface Wires {
  readonly streams: StreamTransport
  /** In place of datagrams, if the transport has something for them. */
  readonly packets: PacketSocket | undefined
  readonly tls: TlsStreams | undefined
}

/** @throws HearsayError ERR_BAD_CERTIFICATE */
export function openWires(options: WiresOptions): Wires {
  const tls = options.tls && new TlsStreams(options.tls, options.timeoutMs, options)
  const streams = tls ?? PLAIN_STREAMS
  if (options.transport !== 'alertmanager-tls') return { streams, packets: undefined, tls }
  const transport = new AlertmanagerTransport({ ...options, streams })
  return { streams: transport, packets: transport, tls }
}
