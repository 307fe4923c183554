import type { Agent, IncomingMessage, request as httpRequest } from 'node:http'
import type { SecureContext } from 'node:tls'
import { errorMessage, HearsayError } from 'hearsay-common'
import { performance, setTimeout } from 'hearsay-common/node'
import { socketLookup } from '../discovery/look-up-host.ts'

const CONNECT_TIMEOUT_MS = 1500
const LOGIN_TIMEOUT_MS = 3000
/** The result of a login is used for at least this long, because each one costs etcd a bcrypt hash. */
const LOGIN_INTERVAL_MS = 1000
/** The paths that a member serves without a leader. */
const LEADERLESS = /^(maintenance|cluster)/
const MAX_MESSAGE_BYTES = 134_217_728
/** The gateway of early 3.4 releases passes responses up to this size. No request of ours is as large. */
const OLD_GATEWAY_BYTES = 4_194_304
/** The errors that etcd reports before it proposes a request. */
const EARLY_ERRORS = /^etcdserver: (no leader|too many requests|not capable|rpc not supported for learner)$/
/** With a body that is not JSON, these HTTP statuses mean that the request has not reached etcd's gateway. */
const HTTP_REFUSALS: readonly unknown[] = [400, 401, 403, 404, 405, 421]
/**
 * The gRPC status codes for invalid argument, permission denied and unauthenticated. They mean that etcd did not apply
 * the request.
 */
const REFUSALS: readonly unknown[] = [3, 7, 16]
const COMMON_NAME_REFUSAL =
  'with authentication on, its JSON gateway rejects this client certificate: issue one without a Common Name (CN)'
const GATEWAY_IS_OFF =
  'its JSON gateway is off: set "enable-grpc-gateway: true", which etcd 3.4 needs with --config-file'

/** A response that was too large to receive. etcd has run the request. */
export class OversizedResponse extends HearsayError {
  /** The size of the response, or Infinity if it is not known. */
  readonly bytes: number

  constructor(host: string, bytes: number, limit: number) {
    super('ERR_OUTCOME_UNKNOWN', `etcd at ${host}: the response exceeds ${limit} bytes`)
    this.bytes = bytes
  }
}

/** The credentials for etcd's role-based access control. */
export interface EtcdUser {
  readonly name: string
  readonly password: string | (() => string)
}

/** An error in an etcd response. In a streamed response, etcd 3.4 puts the code in `grpc_code`. */
interface Failure {
  readonly code?: number
  readonly grpc_code?: number
  readonly message?: string
}

/** A client for the JSON gateway of one etcd member. It reports errors as specified by `StrongBackend`. */
export class Gateway {
  readonly #url: URL
  readonly #secureContext: (() => SecureContext) | undefined
  readonly #user: EtcdUser | undefined
  #transport: Promise<{ readonly agent: Agent; readonly request: typeof httpRequest }> | undefined
  /** The latest login, which all calls share. It has no token if etcd has authentication turned off. */
  #login: Promise<string | undefined> | undefined
  #nextLoginAt = 0

  constructor(url: URL, secureContext: (() => SecureContext) | undefined, user: EtcdUser | undefined) {
    this.#url = url
    this.#secureContext = secureContext
    this.#user = user
  }

  /** The `host:port` of the member's client URL. */
  get host(): string {
    return this.#url.host
  }

  /** Sends a request, and returns its only response. */
  async call<T>(path: string, body: object, signal: AbortSignal): Promise<T> {
    const messages: T[] = []
    for await (const message of this.stream<T>(path, body, signal)) messages.push(message)
    if (messages[0] === undefined) throw this.error('ERR_OUTCOME_UNKNOWN', 'the response is empty')
    return messages[0]
  }

  /** Sends a request, and yields its responses. */
  async *stream<T>(path: string, body: object, signal: AbortSignal): AsyncGenerator<T> {
    const token = await this.#tokenFor(path, signal)
    const response = await this.#send(path, JSON.stringify(body), token, signal)
    try {
      for await (const line of lines(response, this.host)) {
        if (!line.startsWith('{')) throw this.#textFailure(response.statusCode, line)
        const message = JSON.parse(line) as Failure & { readonly result?: T; readonly error?: Failure | string }
        if (typeof message.error === 'object') throw this.failure(message.error)
        if (response.statusCode !== 200) throw this.failure(message)
        yield message.result ?? (message as T)
      }
      if (response.statusCode !== 200) throw this.#textFailure(response.statusCode, 'no body')
    } catch (error) {
      if (error instanceof HearsayError) throw error
      throw this.error('ERR_OUTCOME_UNKNOWN', signal.aborted ? 'no response' : errorMessage(error))
    }
  }

  /** Converts an error that etcd has reported. */
  failure({ grpc_code, code = grpc_code, message = 'unknown error' }: Failure): HearsayError {
    if (message.includes('lease not found')) return this.error('ERR_NO_SUCH_LEASE', 'the lease has ended')
    const [, bytes, limit] = /larger than max \((\d+) vs\. (\d+)\)/.exec(message) ?? []
    if (Number(bytes) > OLD_GATEWAY_BYTES) return new OversizedResponse(this.host, Number(bytes), Number(limit))
    if (/too large|larger than max|too many operations/.test(message)) return this.error('ERR_TOO_LARGE', message)
    // Any change to etcd's users or roles outdates a JWT, and etcd 3.4 has no status code for that.
    const isDenied = REFUSALS.includes(code) || message === 'auth: revision in header is old'
    if (isDenied) this.#expireLogin()
    // "database space exceeded" is not among these: etcd applies the write that exceeds its quota.
    const isRefusal = isDenied || EARLY_ERRORS.test(message)
    return this.error(isRefusal ? 'ERR_UNAVAILABLE' : 'ERR_OUTCOME_UNKNOWN', message)
  }

  error(code: HearsayError['code'], problem: string): HearsayError {
    return new HearsayError(code, `etcd at ${this.#url.host}: ${problem}`)
  }

  close(): void {
    void this.#transport?.then(({ agent }) => agent.destroy())
  }

  #textFailure(status: number | undefined, text: string): HearsayError {
    if (text.startsWith('CommonName of client')) return this.error('ERR_UNAVAILABLE', COMMON_NAME_REFUSAL)
    const problem = `HTTP status ${status}: ${status === 404 ? GATEWAY_IS_OFF : text.slice(0, 200)}`
    return this.error(HTTP_REFUSALS.includes(status) ? 'ERR_UNAVAILABLE' : 'ERR_OUTCOME_UNKNOWN', problem)
  }

  async #tokenFor(path: string, signal: AbortSignal): Promise<string | undefined> {
    if (this.#user === undefined || path === 'auth/authenticate' || signal.aborted) return undefined
    const login = (this.#login ??= this.#logIn(this.#user))
    let onAbort = (): void => {}
    try {
      return await new Promise((resolve, reject) => {
        onAbort = () => reject(this.error('ERR_UNAVAILABLE', 'no response to the login'))
        signal.addEventListener('abort', onAbort)
        login.then(resolve, reject)
      })
    } catch (cause) {
      this.#expireLogin()
      if (LEADERLESS.test(path) && errorMessage(cause).endsWith('no leader')) return undefined
      throw new HearsayError('ERR_UNAVAILABLE', errorMessage(cause), { cause })
    } finally {
      signal.removeEventListener('abort', onAbort)
    }
  }

  async #logIn({ name, password }: EtcdUser): Promise<string | undefined> {
    this.#nextLoginAt = Number.POSITIVE_INFINITY
    try {
      const user = { name, password: typeof password === 'string' ? password : password() }
      return (await this.call<{ token: string }>('auth/authenticate', user, AbortSignal.timeout(LOGIN_TIMEOUT_MS)))
        .token
    } catch (error) {
      if (errorMessage(error).endsWith('authentication is not enabled')) return undefined
      if (!errorMessage(error).includes('authentication failed')) this.#login = undefined
      throw error
    } finally {
      this.#nextLoginAt = performance.now() + LOGIN_INTERVAL_MS
    }
  }

  #expireLogin(): void {
    if (performance.now() >= this.#nextLoginAt) this.#login = undefined
  }

  /** Connects, and then sends a request. If connecting fails, etcd has certainly not applied the request. */
  async #send(path: string, body: string, token: string | undefined, signal: AbortSignal): Promise<IncomingMessage> {
    const isSecure = this.#url.protocol === 'https:'
    this.#transport ??= (isSecure ? import('node:https') : import('node:http')).then(({ Agent, request }) => ({
      agent: new Agent({
        keepAlive: true,
        timeout: 30_000,
        lookup: socketLookup,
        ...(isSecure && { maxCachedSessions: 0 }), // a resumed session would skip the check of the certificate
      }),
      request,
    }))
    const { agent, request } = await this.#transport
    const headers = {
      'content-length': Buffer.byteLength(body),
      // A member without a leader then refuses requests and ends watches, instead of leaving them waiting.
      ...(!LEADERLESS.test(path) && { 'grpc-metadata-hasleader': 'true' }),
      ...(token !== undefined && { authorization: token }),
    }
    return new Promise((resolve, reject) => {
      let isSent = false
      const options = { method: 'POST', agent, headers, signal, secureContext: this.#readTls() }
      const outgoing = request(new URL(`/v3/${path}`, this.#url), options, resolve)
      const timer = setTimeout(() => outgoing.destroy(new Error('the connection timed out')), CONNECT_TIMEOUT_MS)
      const send = (): void => {
        timer.close()
        isSent = true
        outgoing.end(body)
      }
      outgoing.once('socket', (socket) => {
        if (outgoing.reusedSocket) return send()
        socket.once(isSecure ? 'secureConnect' : 'connect', send)
        socket.on('error', () => {}) // an abort just after a response ends finds the socket without a listener
      })
      outgoing.on('error', (error) => {
        timer.close()
        const problem = signal.aborted ? 'no response' : error.message || String(Reflect.get(error, 'code'))
        reject(this.error(isSent ? 'ERR_OUTCOME_UNKNOWN' : 'ERR_UNAVAILABLE', problem))
      })
    })
  }

  #readTls(): SecureContext | undefined {
    try {
      return this.#secureContext?.()
    } catch (error) {
      throw this.error('ERR_UNAVAILABLE', errorMessage(error))
    }
  }
}

async function* lines(response: IncomingMessage, host: string): AsyncGenerator<string> {
  let pending = ''
  for await (const chunk of response.setEncoding('utf8') as AsyncIterable<string>) {
    const [first = '', ...others] = chunk.split('\n')
    pending += first
    if (pending.length > MAX_MESSAGE_BYTES) throw new OversizedResponse(host, Infinity, MAX_MESSAGE_BYTES)
    for (const next of others) {
      if (pending !== '') yield pending
      pending = next
    }
  }
  if (pending !== '') yield pending
}
