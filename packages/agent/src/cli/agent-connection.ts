import { readFile } from 'node:fs/promises'
import { Agent, type IncomingMessage, request } from 'node:http'
import { connect, type NetConnectOpts, type Socket } from 'node:net'
import { pipeline } from 'node:stream/promises'
import { errorMessage } from 'hearsay/internal/base'
import { readTokenFile } from '../access/token-files.ts'
import { isOneOf, randomToken, tokenProof } from '../access/tokens.ts'
import { CliError, EXIT } from './exit-codes.ts'

/** Where a client finds its token, and whether it checks the server first. */
export interface ClientAccess {
  /** A file with a configured token. */
  readonly tokenFile?: string | undefined
  /** A directory to search for generated tokens before the default ones. */
  readonly tokenDir?: string | undefined
  /** Whether the server must prove that it has the token. Generated tokens are never sent without that. */
  readonly verify: boolean
}

/** A binary request body. */
export class Upload {
  readonly bytes: number
  readonly chunks: AsyncIterable<Uint8Array>

  constructor(bytes: number, chunks: AsyncIterable<Uint8Array>) {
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

/** The server is not yet trusted when it sends its identity. */
const MAX_IDENTITY_LENGTH = 4096

/** Reads the client's access settings from `HEARSAY_TOKEN_FILE`, `HEARSAY_TOKEN_DIR` and `HEARSAY_HTTP_VERIFY`. */
export function accessFromEnvironment(): ClientAccess {
  const read = (name: string): string | undefined => (process.env[name] === '' ? undefined : process.env[name])
  return {
    tokenFile: read('HEARSAY_TOKEN_FILE'),
    tokenDir: read('HEARSAY_TOKEN_DIR'),
    verify: !['no', 'false', 'off', '0'].includes(read('HEARSAY_HTTP_VERIFY') ?? ''),
  }
}

/**
 * One TCP connection to an agent, for one API request.
 *
 * Any local user can listen on the port of an agent that is not running. The server must therefore prove that it
 * has the token before it receives the token or the request, and the connection is never replaced after that.
 */
export class AgentConnection {
  readonly #address: string
  readonly #access: ClientAccess
  readonly #pool = new Agent({ keepAlive: true, maxSockets: 1 })
  #socket: Socket | undefined

  constructor(address: string, access: ClientAccess) {
    this.#address = address
    this.#access = access
    Object.assign(this.#pool, { createConnection: this.#connectOnce.bind(this) })
  }

  /**
   * Authenticates, sends the request and resolves with the response. The connection closes with the response.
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
   * Returns the token for this server. It is undefined only if verification is off and no token is configured.
   * @throws {CliError} If the server cannot prove that it has one of this user's tokens.
   */
  async authenticate(signal?: AbortSignal): Promise<string | undefined> {
    const { tokenFile, tokenDir, verify } = this.#access
    const configured = tokenFile === undefined ? undefined : await readConfiguredToken(tokenFile)
    if (!verify) return configured
    const challenge = randomToken()
    const identity = await readIdentity(await this.#request(`identity?challenge=${challenge}`, { signal }, {}))
    if (identity === undefined) throw notAnAgent(this.#address)
    const { remoteAddress, remotePort } = this.#socket ?? {}
    const token = [await readTokenFile(identity.tokenFile, tokenDir), configured].find(
      (candidate) =>
        candidate !== undefined &&
        isOneOf(tokenProof(candidate, challenge, remoteAddress, remotePort), identity.proofs),
    )
    if (token !== undefined) return token
    const advice = `run this command as the agent's user, or set HEARSAY_TOKEN_FILE; for a forwarded port or an agent with --insecure-http, set HEARSAY_HTTP_VERIFY=no`
    throw new CliError(EXIT.refused, `no token of this user matches the agent on ${this.#address}: ${advice}`)
  }

  close(): void {
    this.#pool.destroy()
  }

  /** Refuses to open a second connection, which another server could accept. */
  #connectOnce(options: NetConnectOpts, onError: (error: Error) => void): Socket | undefined {
    if (this.#socket !== undefined) {
      onError(new Error('the agent closed the connection'))
      return undefined
    }
    this.#socket = connect(options)
    return this.#socket
  }

  #request(path: string, { method, body, signal }: RequestOptions, headers: object): Promise<IncomingMessage> {
    return new Promise((resolve, reject) => {
      const options = { method, signal, headers: { ...headers, ...bodyHeaders(body) }, agent: this.#pool }
      // The path is not part of the URL, because parsing would resolve the dots of a key such as `a/../b`.
      const target = { path: path.startsWith('/') ? path : `/v1/hearsay/${path}` }
      const outgoing = request(`http://${this.#address}`, { ...options, ...target }, resolve).on('error', reject)
      if (body instanceof Upload) pipeline(body.chunks, outgoing).catch(reject)
      else outgoing.end(body === undefined || body instanceof Uint8Array ? body : JSON.stringify(body))
    })
  }
}

function bodyHeaders(body: unknown): object {
  const bytes = body instanceof Upload ? body.bytes : body instanceof Uint8Array ? body.length : undefined
  if (bytes !== undefined) return { 'content-type': 'application/octet-stream', 'content-length': bytes }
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

async function readIdentity(response: IncomingMessage): Promise<{ tokenFile: string; proofs: string[] } | undefined> {
  let text = ''
  for await (const chunk of response.setEncoding('utf8')) {
    text += chunk as string
    if (text.length > MAX_IDENTITY_LENGTH) return undefined
  }
  const { tokenFile, proofs } = parseObject(text) ?? {}
  if (!Array.isArray(proofs) || !proofs.every((proof) => typeof proof === 'string')) return undefined
  return { tokenFile: typeof tokenFile === 'string' ? tokenFile : '', proofs }
}

async function readConfiguredToken(path: string): Promise<string> {
  try {
    return (await readFile(path, 'utf8')).trim()
  } catch (cause) {
    throw new CliError(EXIT.usage, `HEARSAY_TOKEN_FILE cannot be read: ${errorMessage(cause)}`, { cause })
  }
}
