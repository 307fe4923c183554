import { readdirSync, statSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { createSecureContext, rootCertificates, type SecureContext } from 'node:tls'
import type { Finding, Logger } from 'hearsay'
import { errorMessage } from 'hearsay-common'
import { certificateFindings, type Credentials, readCredentials, readFileBytes } from 'hearsay-common/node'
import type { ServiceOptions } from '../api.ts'

/** Where Debian, Red Hat, SUSE, Alpine and the BSDs keep the host's CA certificates. */
const BUNDLES = [
  '/etc/ssl/certs/ca-certificates.crt',
  '/etc/pki/tls/certs/ca-bundle.crt',
  '/etc/ssl/ca-bundle.pem',
  '/etc/ssl/cert.pem',
]
const FOLDERS = ['/etc/ssl/certs', '/etc/pki/tls/certs']
const PEM = /(?<!#[ \t]{0,8})-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g
const REFRESH_INTERVAL_MS = 2000

/** The CAs that health checks trust, and their client certificate. Files are read on first use, and after a change. */
export class CheckTls {
  readonly #files: ServiceOptions['checkTls']
  readonly #log: Logger
  /** The key tells whether the context has the client certificate. */
  readonly #contexts = new Map<boolean, SecureContext>()
  #identity: { current?: Credentials; problem?: string } = {}
  #version = ''
  #refreshAt = 0

  constructor(files: ServiceOptions['checkTls'], log: Logger) {
    this.#files = files
    this.#log = log
  }

  /** Returns the context for a connection. An unusable certificate is left out, because most targets need none. */
  context(mayIdentify = true): SecureContext {
    if (performance.now() >= this.#refreshAt) this.#refresh()
    const { cert, key } = (mayIdentify ? this.#identity.current : undefined) ?? {}
    // As in Go, an intermediate CA in the trust store is trusted without its root.
    const context =
      this.#contexts.get(cert !== undefined) ??
      createSecureContext({ cert, key, ca: readTrustStore(), allowPartialTrustChain: true })
    this.#contexts.set(cert !== undefined, context)
    return context
  }

  /** Reports a client certificate that is unusable, or whose renewal is overdue. */
  findings(): Finding[] {
    if (this.#files !== undefined && performance.now() >= this.#refreshAt) this.#refresh()
    const { current, problem } = this.#identity
    return certificateFindings({ current, problem })
  }

  #refresh(): void {
    this.#refreshAt = performance.now() + REFRESH_INTERVAL_MS
    try {
      if (this.#files !== undefined) this.#identity = { current: readCredentials(this.#files) }
    } catch (error) {
      const problem = errorMessage(error)
      if (problem !== this.#identity.problem)
        this.#log.warn({ code: 'ERR_BAD_CERTIFICATE' }, `checks present no client certificate: ${problem}`)
      this.#identity = { problem }
    }
    const version = [
      this.#identity.current?.cert,
      ...trustedPaths().map((path) => ifReadable(() => statSync(path).ctimeMs)),
    ].join()
    if (version !== this.#version) this.#contexts.clear()
    this.#version = version
  }
}

function trustedPaths(): string[] {
  const { SSL_CERT_FILE: file, SSL_CERT_DIR: folders, NODE_EXTRA_CA_CERTS: extra = '' } = process.env
  return [...(file ? [file] : BUNDLES), ...(folders ? folders.split(delimiter) : FOLDERS), extra]
}

/** Returns the CAs of Node.js and of the host, each once. */
function readTrustStore(): string[] {
  const files = trustedPaths().flatMap(
    (path) => ifReadable(() => readdirSync(path).map((name) => join(path, name))) ?? path,
  )
  const all = [...rootCertificates, ...files.flatMap((file) => ifReadable(() => readCertificates(file)) ?? [])]
  return [...new Map(all.map((pem) => [pem.replaceAll(/\s/g, ''), pem])).values()]
}

function readCertificates(file: string): string[] | null {
  return readFileBytes(file, 'pem').toString('latin1').match(PEM)
}

/** Most of the usual paths do not exist on a given host. */
function ifReadable<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch {
    return undefined
  }
}
