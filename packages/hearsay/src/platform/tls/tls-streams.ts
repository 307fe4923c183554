import { createServer as createTcpServer, type Server, type Socket, type TcpNetConnectOpts } from 'node:net'
import type { TLSSocket } from 'node:tls'
import type { DropCode, NodeWarning } from 'hearsay-common'
import {
  type Credentials,
  HandshakeGate,
  readCredentials,
  setServerCredentials,
  type TlsFiles,
  VerifiedSockets,
  WatchedFiles,
  withCurrentAuthorities,
} from 'hearsay-common/node'

/** Callbacks for TLS errors. */
export interface TlsListener {
  /** Called when the TLS files have changed and are now invalid. The previous certificate stays in use. */
  readonly onBadFiles: (warning: NodeWarning) => void
  /** Called when an inbound handshake fails, for example because the peer has no valid certificate. */
  onRejected(code: DropCode, reason: string, host: string): void
}

/**
 * Provides streams over mutual TLS. A peer's certificate is checked against the CA. The host name is not checked,
 * because a member can have any address.
 */
export class TlsStreams {
  readonly files: WatchedFiles<Credentials>
  readonly #sockets = new VerifiedSockets()
  readonly #listener: TlsListener
  readonly #handshakeTimeoutMs: number

  /** @throws {HearsayError} `ERR_BAD_CERTIFICATE`. */
  constructor(files: TlsFiles, handshakeTimeoutMs: number, listener: TlsListener) {
    this.files = new WatchedFiles(
      [files.cert, files.key, files.ca],
      () => this.#sockets.trust(readCredentials(files)),
      (previous) => this.#sockets.trust(withCurrentAuthorities(previous, files.ca)),
      listener.onBadFiles,
    )
    this.#listener = listener
    this.#handshakeTimeoutMs = handshakeTimeoutMs
  }

  /** @param onReady - Called once the peer is authenticated. */
  connect(target: TcpNetConnectOpts, onReady: () => void): Socket {
    const checkServerIdentity = (): undefined => undefined
    const secureContext = this.files.current.context
    const options = { ...target, secureContext, rejectUnauthorized: true, checkServerIdentity }
    return this.#sockets.add(process.getBuiltinModule('node:tls').connect(options, onReady))
  }

  /** @param onConnection - Called for each accepted connection, after the peer is authenticated. */
  createServer(onConnection: (socket: Socket) => void): Server {
    let loaded: Credentials | undefined
    const clientAuth = { requestCert: true, rejectUnauthorized: true, handshakeTimeout: this.#handshakeTimeoutMs }
    const tls = process.getBuiltinModule('node:tls').createServer(clientAuth)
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
    return createTcpServer((socket) => {
      if (loaded !== this.files.current) setServerCredentials(tls, (loaded = this.files.current))
      if (gate.admit(socket)) tls.emit('connection', this.#sockets.add(socket))
    })
  }
}
