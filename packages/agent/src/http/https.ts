import { X509Certificate } from 'node:crypto'
import type { IncomingMessage, Server, ServerOptions } from 'node:http'
import type { Socket } from 'node:net'
import { TLSSocket } from 'node:tls'
import { HearsayError, type Logger } from 'hearsay'
import { checkOptions } from 'hearsay-common'
import {
  type Credentials,
  readAuthorities,
  readCredentials,
  setServerCredentials,
  VerifiedSockets,
  WatchedFiles,
  withCurrentAuthorities,
} from 'hearsay-common/node'

/**
 * The paths of the PEM files for HTTPS. The files are reloaded when they are replaced, and when `agent.reload()` is
 * called.
 */
export interface HttpsFiles {
  /** The server's certificate, followed by any intermediate certificates. */
  readonly cert: string
  /** The certificate's private key. It must not have a passphrase. */
  readonly key: string
  /**
   * The path of the CA certificates for verifying clients. If set, every client needs a certificate from one of these
   * CAs, in addition to its token.
   */
  readonly clientCa?: string | undefined
}

/** The first byte that a TLS client sends. */
export const TLS_HANDSHAKE = 0x16
const SERVER_AUTH = '1.3.6.1.5.5.7.3.1'

/** Validates the options, without reading the files. @throws {HearsayError} `ERR_BAD_OPTION`. */
export function checkHttps({
  https,
  httpsTls,
}: {
  https?: string | undefined
  httpsTls?: HttpsFiles | undefined
}): void {
  if (https === undefined && httpsTls === undefined) return
  checkOptions({ https, httpsTls }, { https: 'string', httpsTls: 'object' })
  if (https === undefined || httpsTls?.cert === undefined || httpsTls.key === undefined)
    throw new HearsayError('ERR_BAD_OPTION', 'HTTPS needs an address in "https", and "cert" and "key" in "httpsTls"')
  checkOptions(httpsTls, { cert: 'string', key: 'string', clientCa: 'string' })
}

/** Reads and validates the files. @throws {HearsayError} `ERR_BAD_CERTIFICATE`. */
export function readHttpsFiles({ cert, key, clientCa }: HttpsFiles): Credentials {
  const credentials = readCredentials({ cert, key })
  if (!(new X509Certificate(credentials.cert).keyUsage?.includes(SERVER_AUTH) ?? true))
    throw new HearsayError('ERR_BAD_CERTIFICATE', `${cert} is not for servers: issue one with the key usage serverAuth`)
  return { ...credentials, ...(clientCa !== undefined && { ca: readAuthorities(clientCa) }) }
}

/** The TLS side of the HTTPS port. The port refuses clients until the files are valid. */
export class Https {
  readonly files: WatchedFiles<Credentials | undefined>
  readonly #needsCertificate: boolean
  readonly #sockets = new VerifiedSockets()

  constructor(files: HttpsFiles, log: Logger) {
    let served: string | undefined
    const load = (): Credentials => {
      const loaded = readHttpsFiles(files)
      const { subjectAltName: names, issuer, validTo: expires } = new X509Certificate(loaded.cert)
      if ((served ?? loaded.cert) !== loaded.cert) log.info({ names, issuer, expires }, 'HTTPS certificate replaced')
      served = loaded.cert
      return this.#sockets.trust(loaded)
    }
    this.files = new WatchedFiles<Credentials | undefined>(
      Object.values(files),
      load,
      (previous) => previous && this.#sockets.trust(withCurrentAuthorities(previous, files.clientCa)),
      ({ message, ...fields }) => log.warn(fields, message),
      () => undefined,
    )
    this.files.refresh()
    served ??= '' // so that a recovery is logged
    this.#needsCertificate = files.clientCa !== undefined
  }

  /**
   * Creates the HTTPS server. Connections that do not start with a TLS handshake are passed to `onPlainText`.
   * @param onPlainText - Gets the connections of clients that do not speak TLS.
   */
  createServer(options: ServerOptions, timeoutMs: number, onPlainText: (socket: Socket) => void): Server {
    let loaded: Credentials | undefined
    // A failed handshake would not show a client what is wrong with its certificate, so `refusal()` checks it.
    const tls = { requestCert: this.#needsCertificate, rejectUnauthorized: false, handshakeTimeout: timeoutMs }
    const server = process.getBuiltinModule('node:https').createServer({ ...options, ...tls })
    const [startTls] = server.listeners('connection') as [(socket: Socket) => void]
    return server.off('connection', startTls).on('connection', (socket: Socket) => {
      const destroy = (): void => void socket.destroy()
      socket.setTimeout(timeoutMs, destroy).on('error', destroy)
      socket.once('data', (bytes: Buffer) => {
        if (bytes[0] !== TLS_HANDSHAKE) return onPlainText(socket)
        if (this.files.current === undefined) return destroy()
        socket.setTimeout(0).pause().unshift(bytes)
        if (loaded !== this.files.current) setServerCredentials(server, (loaded = this.files.current))
        this.#sockets.add(socket)
        startTls.call(server, socket)
      })
    })
  }

  /** Describes why the client's certificate is rejected, or returns undefined if it is accepted. */
  refusal({ socket }: IncomingMessage): string | undefined {
    if (!this.#needsCertificate || (socket instanceof TLSSocket && socket.authorized)) return undefined
    const advice = 'set CONSUL_CLIENT_CERT and CONSUL_CLIENT_KEY to a valid certificate from the agent’s "clientCa"'
    const { authorizationError } = socket as TLSSocket
    const isMissing = (socket as TLSSocket).getPeerCertificate()?.raw === undefined
    return `the client certificate is ${isMissing ? 'missing' : `not accepted (${String(authorizationError)})`}: ${advice}`
  }
}
