import { unwatchFile, watchFile } from 'node:fs'
import type { Server, Socket } from 'node:net'
import {
  connect,
  createSecureContext,
  createServer,
  type SecureContext,
  type Server as TlsServer,
  type TLSSocket,
} from 'node:tls'
import type { HearsayError } from '../errors.ts'
import { type Credentials, readCredentials, type TlsFiles } from './credentials.ts'
import type { StreamTransport } from './stream-transport.ts'

/** How often the files are looked at, ms. */
const LOOK_MS = 2000
/** Certificate and key are seldom replaced in one moment: so long after a change they are read, ms. */
const SETTLE_MS = 1000

/** What TLS tells its owner. */
export interface TlsListener {
  /** Changed files are not used, and why; what was there before still is. */
  onBadFiles(error: HearsayError): void
  /** Somebody was refused who has no certificate of the cluster. */
  onRefused(reason: string, host: string): void
}

/**
 * Streams over TLS in which both sides show a certificate. It is the authority that counts, not the name: members come
 * and go at any address, and whoever has a certificate of the cluster's own authority is one.
 */
export class TlsStreams implements StreamTransport {
  readonly #files: TlsFiles
  readonly #listener: TlsListener
  readonly #handshakeTimeoutMs: number
  #credentials: Credentials
  #context: SecureContext
  #server: TlsServer | undefined
  /** Those who have shown no certificate yet too: a server that closes waits for them. */
  readonly #accepted = new Set<Socket>()
  #reading: NodeJS.Timeout | undefined

  /** @throws HearsayError ERR_BAD_CERTIFICATE */
  constructor(files: TlsFiles, handshakeTimeoutMs: number, listener: TlsListener) {
    this.#files = files
    this.#listener = listener
    this.#handshakeTimeoutMs = handshakeTimeoutMs
    this.#credentials = readCredentials(files)
    this.#context = createSecureContext(this.#credentials)
    for (const file of this.#all()) watchFile(file, { persistent: false, interval: LOOK_MS }, this.#onChange)
  }

  /** When the certificate in use ends, ms since 1970. */
  get expiresAt(): number {
    return this.#credentials.expiresAt
  }

  connect(host: string, port: number, onReady: () => void): Socket {
    const checkServerIdentity = (): undefined => undefined
    const secureContext = this.#context
    return connect({ host, port, secureContext, rejectUnauthorized: true, checkServerIdentity }, onReady)
  }

  createServer(onConnection: (socket: Socket) => void): Server {
    const { cert, key, ca } = this.#credentials
    const asks = { requestCert: true, rejectUnauthorized: true, handshakeTimeout: this.#handshakeTimeoutMs }
    this.#server = createServer({ cert, key, ca, ...asks }, onConnection)
    this.#server.on('connection', (socket: Socket) => {
      this.#accepted.add(socket)
      socket.once('close', () => this.#accepted.delete(socket))
    })
    this.#server.on('tlsClientError', ({ message }: Error, socket: TLSSocket) => {
      this.#listener.onRefused(message, socket.remoteAddress ?? 'unknown')
      socket.destroy()
    })
    return this.#server
  }

  /** Ends what others have opened, and looks at the files no more. */
  close(): void {
    clearTimeout(this.#reading)
    for (const socket of this.#accepted) socket.destroy()
    for (const file of this.#all()) unwatchFile(file, this.#onChange)
  }

  readonly #onChange = (): void => {
    clearTimeout(this.#reading)
    this.#reading = setTimeout(() => this.#reload(), SETTLE_MS).unref()
  }

  /** Streams that are open go on as they are. */
  #reload(): void {
    try {
      const credentials = readCredentials(this.#files)
      const { cert, key, ca } = credentials
      this.#context = createSecureContext({ cert, key, ca })
      this.#server?.setSecureContext({ cert, key, ca })
      this.#credentials = credentials
    } catch (error) {
      this.#listener.onBadFiles(error as HearsayError)
    }
  }

  #all(): ReadonlySet<string> {
    return new Set([this.#files.cert, this.#files.key, this.#files.ca])
  }
}
