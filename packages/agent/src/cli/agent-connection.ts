import { Agent, type IncomingMessage, request } from 'node:http'
import { connect, type NetConnectOpts, type Socket } from 'node:net'
import { pipeline } from 'node:stream/promises'
import { escapeForTerminal, parseSecret } from 'hearsay-common'
import { readTokenFile } from '../access/token-files.ts'
import { channelOf, isOneOf, randomToken, tokenProof } from '../access/tokens.ts'
import type { ErrorResponse } from '../index.ts'
import { booleanVariable } from './boolean-variable.ts'
import { type ClientTls, describeTlsError, tlsConnector } from './client-tls.ts'
import { CliError, EXIT } from './exit-codes.ts'

/** Tells a client where to find its token, and whether to verify the server before sending the token. */
export interface ClientAccess {
  /** A file with a configured token. */
  readonly tokenFile?: string | undefined
  /** The configured token. Ignored if `tokenFile` is set. */
  readonly token?: string | undefined
  /** An extra directory to search for generated tokens. It is searched before the default directories. */
  readonly tokenDir?: string | undefined
  /** Whether the server must prove that it knows the token before the client sends the token. */
  readonly verify: boolean
  /** The TLS options. They are used if the address starts with `https://`. */
  readonly tls?: ClientTls
}

/** A binary request body. */
export class Upload {
  /** Undefined if the length is not known in advance. */
  readonly bytes: number | undefined
  readonly chunks: AsyncIterable<Uint8Array>

  constructor(bytes: number | undefined, chunks: AsyncIterable<Uint8Array>) {
    this.bytes = bytes
    this.chunks = chunks
  }
}

/** The method, body and abort signal of a request. The body is sent as JSON, unless it is bytes or an {@link Upload}. */
export interface RequestOptions {
  readonly method?: string
  readonly body?: unknown
  readonly signal?: AbortSignal | undefined
}

/**
 * The maximum length of the server's `identity` response. The client reads this response before it trusts the server.
 */
const MAX_IDENTITY_LENGTH = 4096

/** Reads the client's access settings from hearsay's environment variables. Falls back to Consul's variables. */
export function accessFromEnvironment(): ClientAccess {
  const read = (name: string): string | undefined => (process.env[name] === '' ? undefined : process.env[name])
  return {
    tokenFile: read('HEARSAY_TOKEN_FILE') ?? read('CONSUL_HTTP_TOKEN_FILE'),
    token: read('CONSUL_HTTP_TOKEN'),
    tokenDir: read('HEARSAY_TOKEN_DIR'),
    verify: booleanVariable('HEARSAY_HTTP_VERIFY') ?? true,
  }
}

/**
 * One TCP connection to an agent, for one API request.
 *
 * When the agent is not running, any local user can listen on its port. The client therefore sends nothing sensitive
 * until the server has proven that it knows the token. The client never reconnects, because the proof holds only for
 * this connection.
 */
export class AgentConnection {
  readonly #address: string
  readonly #access: ClientAccess
  readonly #pool = new Agent({ keepAlive: true, maxSockets: 1 })
  #connect: (options: NetConnectOpts) => Socket = connect
  #socket: Socket | undefined

  constructor(address: string, access: ClientAccess) {
    this.#address = address
    this.#access = access
    Object.assign(this.#pool, { createConnection: this.#connectOnce.bind(this) })
  }

  /**
   * Authenticates, sends the request and resolves with the response. The connection closes when the response ends.
   * @param path - Relative to `/v1/hearsay/`, unless it starts with a slash.
   */
  async send(path: string, options: RequestOptions): Promise<IncomingMessage> {
    try {
      const token = await this.authenticate(options.signal)
      const authorization = token === undefined ? {} : { authorization: `Bearer ${token}` }
      return await this.#request(path, options, { ...authorization, connection: 'close' })
    } catch (error) {
      this.close()
      throw error
    }
  }

  /**
   * Returns the token to send. If server verification is on, verifies the server first. If verification is off and no
   * token is configured, returns undefined.
   * @throws {CliError} If the server cannot prove that it has one of this user's tokens.
   */
  async authenticate(signal?: AbortSignal): Promise<string | undefined> {
    const { tokenFile, tokenDir, verify, tls = {} } = this.#access
    if (this.#address.startsWith('https://')) this.#connect = await tlsConnector(tls)
    const configured = tokenFile === undefined ? this.#access.token : await readConfiguredToken(tokenFile)
    if (!verify) return configured
    const challenge = randomToken()
    const response = await this.#request(`identity?challenge=${challenge}`, { signal }, {})
    const channel = channelOf(response.socket, 'remote')
    const identity = await readIdentity(response, this.#address)
    const token = [await readTokenFile(identity.tokenFile, tokenDir), configured].find(
      (candidate) => candidate !== undefined && isOneOf(tokenProof(candidate, challenge, channel), identity.proofs),
    )
    if (token !== undefined) return token
    const advice = `run this command as the agent's user, or set HEARSAY_TOKEN_FILE; for a forwarded port or an agent with --insecure-http, set HEARSAY_HTTP_VERIFY=no`
    throw new CliError(EXIT.refused, `no token of this user matches the agent on ${this.#address}: ${advice}`)
  }

  close(): void {
    this.#pool.destroy()
  }

  /**
   * Opens the connection, and fails if called again. A second connection could reach a different, unverified server.
   */
  #connectOnce(options: NetConnectOpts, onError: (error: Error) => void): Socket | undefined {
    if (this.#socket !== undefined) {
      onError(new Error('the agent closed the connection'))
      return undefined
    }
    this.#socket = this.#connect(options)
    return this.#socket
  }

  #request(path: string, { method, body, signal }: RequestOptions, headers: object): Promise<IncomingMessage> {
    return new Promise((resolve, reject) => {
      const options = { method, signal, headers: { ...headers, ...bodyHeaders(body) }, agent: this.#pool }
      // The path is not part of the URL, because parsing would resolve the dots of a key such as `a/../b`.
      const target = { path: path.startsWith('/') ? path : `/v1/hearsay/${path}` }
      const url = `http://${this.#address.replace(/^https:\/\/(.*?)(:\d+)?$/, (_all, host, port = ':443') => host + port)}`
      const outgoing = request(url, { ...options, ...target }, resolve)
      outgoing.on('error', (error) => reject(describeTlsError(error, this.#socket, this.#address) ?? error))
      if (body instanceof Upload) pipeline(body.chunks, outgoing).catch(reject)
      else outgoing.end(body === undefined || body instanceof Uint8Array ? body : JSON.stringify(body))
    })
  }
}

function bodyHeaders(body: unknown): object {
  const bytes = body instanceof Upload ? body.bytes : body instanceof Uint8Array ? body.length : undefined
  const binary = { 'content-type': 'application/octet-stream' }
  if (bytes !== undefined) return { ...binary, 'content-length': bytes }
  if (body instanceof Upload) return binary
  return body === undefined ? {} : { 'content-type': 'application/json' }
}

/** Returns the error for a server that does not speak the agent's API. */
export function notAnAgent(address: string): CliError {
  return new CliError(EXIT.unreachable, `the server on ${address} is not a hearsay agent`)
}

/** Parses a JSON object. Returns undefined for any other input. */
export function parseObject(text: string): Readonly<Record<string, unknown>> | undefined {
  try {
    const value: unknown = JSON.parse(text)
    return typeof value === 'object' && value !== null ? (value as Readonly<Record<string, unknown>>) : undefined
  } catch {
    return undefined
  }
}

async function readIdentity(
  response: IncomingMessage,
  address: string,
): Promise<{ tokenFile: string; proofs: string[] }> {
  let text = ''
  for await (const chunk of response.setEncoding('utf8')) {
    text += chunk as string
    if (text.length > MAX_IDENTITY_LENGTH) throw notAnAgent(address)
  }
  const { tokenFile, proofs } = parseObject(text) ?? {}
  if (!Array.isArray(proofs) || !proofs.every((proof) => typeof proof === 'string'))
    throw toNativeError(text) ?? notAnAgent(address)
  return { tokenFile: typeof tokenFile === 'string' ? tokenFile : '', proofs }
}

async function readConfiguredToken(path: string): Promise<string> {
  const { readTextInput } = await import('hearsay-common/node')
  try {
    return parseSecret(await readTextInput(path, 'secret'))
  } catch (cause) {
    throw new CliError(
      EXIT.usage,
      `HEARSAY_TOKEN_FILE or CONSUL_HTTP_TOKEN_FILE cannot be read: ${(cause as Error).message}`,
      { cause },
    )
  }
}

/** Parses an error response of the native API. Returns undefined if `text` is not such a response. */
export function toNativeError(text: string): CliError | undefined {
  const body = parseObject(text) as Partial<ErrorResponse> | undefined
  const { code, message }: Partial<ErrorResponse['error']> = body?.error ?? {}
  if (typeof code !== 'string' || typeof message !== 'string') return undefined
  return toCliError(code, message)
}

/** Converts an error that the agent has reported. */
export function toCliError(code: string, message: string): CliError {
  return new CliError(EXIT_CODES[code] ?? EXIT.failed, escapeForTerminal(message))
}

const EXIT_CODES: Readonly<Record<string, number>> = {
  ERR_BAD_REQUEST: EXIT.usage,
  ERR_BAD_ADDRESS: EXIT.usage,
  ERR_BAD_CERTIFICATE: EXIT.refused,
  ERR_BAD_CONFIG: EXIT.usage,
  ERR_BAD_OPTION: EXIT.usage,
  ERR_BAD_KEY: EXIT.usage,
  ERR_REFUSED: EXIT.refused,
  ERR_OPERATOR_KEY: EXIT.refused,
  ERR_NOT_CAUGHT_UP: EXIT.refused,
  ERR_NO_SUCH_KEY: EXIT.notFound,
  ERR_NOT_FOUND: EXIT.notFound,
  ERR_EMPTY_RING: EXIT.notFound,
  ERR_TIMEOUT: EXIT.timeout,
  ERR_NO_SUCH_MEMBER: EXIT.notFound,
  ERR_NO_QUORUM: EXIT.refused,
  ERR_UNAVAILABLE: EXIT.partial,
  ERR_FORBIDDEN: EXIT.refused,
  ERR_UNAUTHORIZED: EXIT.refused,
}
