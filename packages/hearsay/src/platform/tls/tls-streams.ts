import { unwatchFile, watchFile } from 'node:fs'
import { createServer as createTcpServer, type Server, type Socket, type TcpNetConnectOpts } from 'node:net'
import {
  connect,
  createSecureContext,
  createServer,
  type SecureContext,
  type Server as TlsServer,
  type TLSSocket,
} from 'node:tls'
import type { HearsayError } from '../../base/errors.ts'
import { type Credentials, readCredentials, type TlsFiles } from './credentials.ts'
import { HandshakeGate } from './handshake-gate.ts'

/** The poll interval for file changes, in milliseconds. */
const POLL_INTERVAL_MS = 2000
/**
 * The delay between a file change and the reload, in milliseconds. The certificate and key are rarely replaced at the
 * same instant.
 */
const RELOAD_DELAY_MS = 1000

/** Callbacks for TLS errors. */
export interface TlsListener {
  /** Called when changed files are invalid. The previous credentials stay in use. */
  onBadFiles(error: HearsayError): void
  /** Called when an inbound handshake fails, for example because the peer has no valid certificate. */
  onRejected(code: string, reason: string, host: string): void
}

/**
 * Streams over mutual TLS. Certificates are checked against the CA but not against the host name, because members can
 * appear at any address.
 */
export class TlsStreams {
  readonly #files: TlsFiles
  readonly #listener: TlsListener
  readonly #handshakeTimeoutMs: number
  #credentials: Credentials
  #context: SecureContext
  #server: TlsServer | undefined
  #reloadTimer: NodeJS.Timeout | undefined

  /** @throws {HearsayError} `ERR_BAD_CERTIFICATE`. */
  constructor(files: TlsFiles, handshakeTimeoutMs: number, listener: TlsListener) {
    this.#files = files
    this.#listener = listener
    this.#handshakeTimeoutMs = handshakeTimeoutMs
    this.#credentials = readCredentials(files)
    this.#context = createSecureContext(this.#credentials)
    for (const file of this.#paths()) watchFile(file, { persistent: false, interval: POLL_INTERVAL_MS }, this.#onChange)
  }

  /** When the current certificate expires, in milliseconds since the Unix epoch. */
  get expiresAt(): number {
    return this.#credentials.expiresAt
  }

  /** @param onReady - Called once the peer is authenticated. */
  connect(target: TcpNetConnectOpts, onReady: () => void): Socket {
    const checkServerIdentity = (): undefined => undefined
    const secureContext = this.#context
    return connect({ ...target, secureContext, rejectUnauthorized: true, checkServerIdentity }, onReady)
  }

  /** @param onConnection - Called for each accepted connection, after the peer is authenticated. */
  createServer(onConnection: (socket: Socket) => void): Server {
    const { cert, key, ca } = this.#credentials
    const clientAuth = { requestCert: true, rejectUnauthorized: true, handshakeTimeout: this.#handshakeTimeoutMs }
    const tls = createServer({ cert, key, ca, ...clientAuth })
    const gate = new HandshakeGate((reason, host) =>
      this.#listener.onRejected('ERR_TOO_MANY_CONNECTIONS', reason, host),
    )
    tls.on('secureConnection', (socket) => {
      gate.onAuthenticated(socket)
      onConnection(socket)
    })
    tls.on('tlsClientError', ({ message }: Error, socket: TLSSocket) => {
      this.#listener.onRejected('ERR_BAD_CERTIFICATE', message, socket.remoteAddress ?? 'unknown')
      socket.destroy()
    })
    this.#server = tls
    return createTcpServer((socket) => {
      if (gate.admit(socket)) tls.emit('connection', socket)
    })
  }

  /** Stops watching the files. */
  close(): void {
    clearTimeout(this.#reloadTimer)
    for (const file of this.#paths()) unwatchFile(file, this.#onChange)
  }

  readonly #onChange = (): void => {
    clearTimeout(this.#reloadTimer)
    this.#reloadTimer = setTimeout(() => this.#reload(), RELOAD_DELAY_MS).unref()
  }

  /** Reloads the credentials. Open connections are not affected. */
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

  #paths(): ReadonlySet<string> {
    return new Set([this.#files.cert, this.#files.key, this.#files.ca])
  }
}
