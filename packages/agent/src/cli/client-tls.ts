import { readdirSync } from 'node:fs'
import { isIP, type NetConnectOpts, type Socket, type TcpNetConnectOpts } from 'node:net'
import { join } from 'node:path'
import type { TLSSocket } from 'node:tls'
import { escapeForTerminal } from 'hearsay-common'
import { booleanVariable } from './boolean-variable.ts'
import { CliError, EXIT } from './exit-codes.ts'

/** The values of {@link TLS_OPTIONS}. */
export type ClientTls = {
  readonly [Name in 'caFile' | 'caPath' | 'clientCert' | 'clientKey' | 'tlsServerName']?: string
}

/** The TLS flags of Consul's CLI. Each entry has the flag, its environment variable and its help text. */
export const TLS_OPTIONS = [
  ['--ca-file <FILE>', 'CONSUL_CACERT', 'CA of the agent’s certificate'],
  ['--ca-path <DIR>', 'CONSUL_CAPATH', 'directory of CA certificates'],
  ['--client-cert <FILE>', 'CONSUL_CLIENT_CERT', 'certificate of this client'],
  ['--client-key <FILE>', 'CONSUL_CLIENT_KEY', 'its private key'],
  ['--tls-server-name <NAME>', 'CONSUL_TLS_SERVER_NAME', 'name in the agent’s certificate'],
] as const

/** Reads a client's TLS files, and returns a function that connects with them. @throws {CliError} */
export async function tlsConnector(options: ClientTls): Promise<(target: NetConnectOpts) => Socket> {
  const { checkServerIdentity, connect } = await import('node:tls')
  const files = await readFiles(options).catch((cause: unknown) => {
    throw new CliError(EXIT.usage, `cannot use HTTPS: ${(cause as Error).message}`, { cause })
  })
  const rejectUnauthorized = booleanVariable('CONSUL_HTTP_SSL_VERIFY') ?? true
  return (target) => {
    const { host = '', port } = target as TcpNetConnectOpts
    const name = options.tlsServerName || host
    const identity = { servername: isIP(name) ? '' : name, rejectUnauthorized }
    return connect({
      host,
      port,
      ...files,
      allowPartialTrustChain: Boolean(options.caFile || options.caPath),
      ...identity,
      checkServerIdentity: (_, cert) => checkServerIdentity(name, cert),
    })
  }
}

async function readFiles({ caFile, caPath, clientCert, clientKey }: ClientTls): Promise<object> {
  const { readAuthorities, readCredentials } = await import('hearsay-common/node')
  if (!clientCert !== !clientKey) throw new Error('set both CONSUL_CLIENT_CERT and CONSUL_CLIENT_KEY, or neither')
  const { cert, key } = clientCert && clientKey ? readCredentials({ cert: clientCert, key: clientKey }) : {}
  if (caFile || !caPath) return { cert, key, ca: caFile ? readAuthorities(caFile) : undefined }
  const ca = readdirSync(caPath).flatMap((name) => {
    try {
      return readAuthorities(join(caPath, name))
    } catch {
      return [] // such as a key, or the folder `..data` of a Kubernetes volume
    }
  })
  if (ca.length === 0) throw new Error(`${caPath} contains no PEM certificate`)
  return { cert, key, ca }
}

/** Advice for the user, keyed by the reason why the agent's certificate was rejected. */
const ADVICE: Readonly<Record<string, string>> = {
  CERT_HAS_EXPIRED: 'renew it',
  CERT_NOT_YET_VALID: 'check the clocks of both hosts',
  ERR_TLS_CERT_ALTNAME_INVALID: 'use an address that it names, or set CONSUL_TLS_SERVER_NAME',
}

/** Explains a connection error that was caused by TLS. Returns undefined for other errors. */
export function describeTlsError(cause: Error, socket: Socket | undefined, address: string): CliError | undefined {
  const { code = '', message } = cause as NodeJS.ErrnoException
  if (/wrong version number|packet length too long/.test(message))
    return new CliError(
      EXIT.unreachable,
      `the server on ${address} does not speak TLS: use http://, or the agent’s "https" port`,
    )
  if (String((socket as TLSSocket | undefined)?.authorizationError) !== code) return undefined
  const advice = ADVICE[code] ?? 'set CONSUL_CACERT to the file of its CA'
  const reason = escapeForTerminal(message.trim())
  return new CliError(EXIT.refused, `the certificate of ${address} is not accepted (${reason}): ${advice}`, { cause })
}
