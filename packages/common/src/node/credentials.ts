import { constants, createPrivateKey, X509Certificate } from 'node:crypto'
import type { Socket } from 'node:net'
import type { SecureContext, SecureContextOptions, Server } from 'node:tls'
import { HearsayError } from '../error-classes.ts'
import { errorMessage } from '../errors.ts'
import { looksLikeKey } from '../secrets.ts'
import { readFileBytes } from './text-file.ts'
import type { WatchedFiles } from './watched-files.ts'

/** The paths of a node's TLS files, all in PEM format. */
export interface TlsFiles {
  /** This node's certificate, followed by any intermediate certificates. */
  readonly cert: string
  /** The certificate's private key. It must not have a passphrase. */
  readonly key: string
  /** The CA certificate. Any peer with a certificate from this CA is accepted, so use a CA dedicated to the cluster. */
  readonly ca: string
}

/** The validated contents of {@link TlsFiles}. */
export interface Credentials extends Pick<TlsFiles, 'cert' | 'key'> {
  readonly ca: string | undefined
  readonly context: SecureContext
  readonly certFile: string
  /**
   * The time at which the certificate's renewal becomes overdue: 14 days before expiry, or closer to expiry for a
   * short-lived certificate.
   */
  readonly overdueAt: number
  /** When the certificate expires, in milliseconds since the Unix epoch. */
  readonly expiresAt: number
}

const MAX_NOTICE_MS = 14 * 86_400_000
const PEM_ADVICE = ' (the file must be ASCII or UTF-8 text, not DER or UTF-16)'
const PEM = /(?<!#[ \t]{0,8})-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g

/**
 * Reads the TLS files and checks that peers would accept the certificate. Without `ca`, any issuer is accepted.
 * @throws {HearsayError} `ERR_BAD_CERTIFICATE`, naming the file and the problem.
 */
export function readCredentials(
  files: Pick<TlsFiles, 'cert' | 'key'> & Partial<TlsFiles>,
  now: number = Date.now(),
): Credentials {
  const cert = readPem(files.cert)
  const key = readPem(files.key)
  const authorities = files.ca === undefined ? undefined : parseCertificates(readPem(files.ca), files.ca)
  const ca = authorities?.join('')
  const [leaf, ...intermediates] = parseCertificates(cert, files.cert) as [X509Certificate, ...X509Certificate[]]
  const from = Date.parse(leaf.validFrom)
  const until = Date.parse(leaf.validTo)
  if (now < from) throw badCertificate(files.cert, `is not valid until ${leaf.validFrom}`)
  if (now >= until) throw badCertificate(files.cert, `expired at ${leaf.validTo}: issue a new certificate`)
  if (!leaf.checkPrivateKey(parseKey(key, files.key)))
    throw badCertificate(files.key, `does not match the certificate ${files.cert}`)
  if (authorities !== undefined && !chainsToCa(leaf, intermediates, authorities))
    throw badCertificate(files.cert, `was not issued by a CA in ${files.ca}`)
  const times = { expiresAt: until, overdueAt: until - Math.min((until - from) / 5, MAX_NOTICE_MS) }
  try {
    return { cert, key, ca, context: createTlsContext({ cert, key, ca }), certFile: files.cert, ...times }
  } catch (error) {
    throw badCertificate(files.cert, `cannot be used: ${errorMessage(error)}`, error)
  }
}

/** Reads a file of CA certificates. @throws {HearsayError} `ERR_BAD_CERTIFICATE`. */
export function readAuthorities(file: string): string {
  return parseCertificates(readPem(file), file).join('')
}

/** Creates a TLS context that trusts the CAs in `ca`, including an intermediate CA without its root. */
export function createTlsContext({ cert, key, ca }: Pick<SecureContextOptions, 'cert' | 'key' | 'ca'>): SecureContext {
  // Loading `node:tls` takes longer than all other built-in modules together, and few nodes need it.
  return process.getBuiltinModule('node:tls').createSecureContext({ cert, key, ca, allowPartialTrustChain: true })
}

/** Applies credentials to a server's new connections, with the same trust as {@link createTlsContext}. */
export function setServerCredentials(server: Server, { cert, key, ca }: Credentials): void {
  // Node.js considers a resumed session authorized, even if its certificate has expired or was never presented.
  server.setSecureContext({ cert, key, ca, secureOptions: constants.SSL_OP_NO_TICKET })
  // Servers ignore `allowPartialTrustChain`. Should this private API go away, a CA without its root is rejected.
  // Trust settings on the CA are no substitute: OpenSSL then skips its dates and its key usage.
  Reflect.get(server, '_sharedCreds')?.context?.setAllowPartialTrustChain?.()
}

/**
 * Returns earlier credentials with the CAs that are now in `file`, so that an invalid new certificate does not keep a
 * removed CA trusted. Returns them unchanged if that file is unusable too.
 */
export function withCurrentAuthorities<T extends Pick<Credentials, 'ca' | 'context'>>(previous: T, file?: string): T {
  try {
    const ca = file === undefined ? undefined : readAuthorities(file)
    return ca === previous.ca ? previous : { ...previous, ca, context: createTlsContext({ ...previous, ca }) }
  } catch {
    return previous
  }
}

/**
 * Tracks the open TLS sockets, and closes them all when a CA is removed. That is necessary because a peer's certificate
 * is verified only during the handshake.
 */
export class VerifiedSockets {
  readonly #sockets = new Set<Socket>()
  #authorities: readonly string[] = []

  add<T extends Socket>(socket: T): T {
    this.#sockets.add(socket)
    return socket.once('close', () => this.#sockets.delete(socket))
  }

  /** Closes all sockets if `credentials` lacks a CA that the previous ones had. */
  trust(credentials: Credentials): Credentials {
    const authorities = (credentials.ca ?? '').split(/(?=-----BEGIN)/)
    if (this.#authorities.some((old) => !authorities.includes(old)))
      for (const socket of this.#sockets) socket.destroy()
    this.#authorities = authorities
    return credentials
  }
}

/**
 * Returns diagnostic findings for these problems: an expired certificate, one that expires soon, and changed TLS files
 * that cannot be reloaded.
 */
export function certificateFindings(
  files: Pick<WatchedFiles<Credentials | undefined>, 'current' | 'problem'>,
): { readonly code: 'ERR_BAD_CERTIFICATE'; readonly message: string; readonly advice: string }[] {
  const { certFile, expiresAt = 0, overdueAt = Infinity } = files.current ?? {}
  const now = Date.now()
  const expiry = `the certificate from ${certFile} ${now < expiresAt ? 'expires' : 'expired'} at ${new Date(expiresAt).toISOString()}`
  const advice = 'replace the files with a valid certificate and its key; no restart is needed'
  return [now < overdueAt ? undefined : expiry, files.problem].flatMap((message) =>
    message === undefined ? [] : { code: 'ERR_BAD_CERTIFICATE', message, advice },
  )
}

/** Returns whether the certificate chains to one of the CAs. */
function chainsToCa(
  leaf: X509Certificate,
  intermediates: readonly X509Certificate[],
  authorities: readonly X509Certificate[],
): boolean {
  let last = leaf
  for (let steps = 0; steps <= intermediates.length; steps++) {
    const isIssuer = (candidate: X509Certificate): boolean =>
      last.checkIssued(candidate) && last.verify(candidate.publicKey)
    if (authorities.some(isIssuer)) return true
    const next = intermediates.find(isIssuer)
    if (next === undefined) return false
    last = next
  }
  return false
}

function parseCertificates(pem: string, file: string): X509Certificate[] {
  const blocks = pem.match(PEM) ?? []
  if (blocks.length === 0) throw badCertificate(file, `contains no PEM certificate${PEM_ADVICE}`)
  try {
    return blocks.map((block) => new X509Certificate(block))
  } catch (error) {
    throw badCertificate(file, 'contains an invalid certificate', error)
  }
}

function parseKey(pem: string, file: string): ReturnType<typeof createPrivateKey> {
  try {
    return createPrivateKey(pem)
  } catch (error) {
    throw badCertificate(file, `contains no unencrypted PEM private key${PEM_ADVICE}`, error)
  }
}

/** PEM blocks are ASCII. The text between them is ignored, and OpenSSL writes names there in any encoding. */
function readPem(file: string): string {
  try {
    return new TextDecoder().decode(readFileBytes(file, 'pem')).replaceAll(/\r(?!\n)/g, '\n')
  } catch (error) {
    if (looksLikeKey(file)) throw badCertificate('a TLS option', 'must be the path of a PEM file, not its contents')
    throw badCertificate(
      file,
      `cannot be read (${(error as NodeJS.ErrnoException).code ?? errorMessage(error)})`,
      error,
    )
  }
}

function badCertificate(file: string, problem: string, cause?: unknown): HearsayError {
  return new HearsayError('ERR_BAD_CERTIFICATE', `${file} ${problem}`, { cause })
}
