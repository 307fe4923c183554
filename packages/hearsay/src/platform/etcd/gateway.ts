import type { Agent, IncomingMessage, request as httpRequest } from 'node:http'
import type { SecureContext } from 'node:tls'
import { errorMessage, HearsayError } from 'hearsay-common'
import { socketLookup } from '../discovery/look-up-host.ts'

const CONNECT_TIMEOUT_MS = 1500
const MAX_MESSAGE_BYTES = 134_217_728
/**
 * The gRPC status codes for invalid argument, permission denied and unauthenticated. They mean that etcd did not apply
 * the request.
 */
const REFUSALS: readonly unknown[] = [3, 7, 16]

/** The credentials for etcd's role-based access control. */
export interface EtcdUser {
  readonly name: string
  readonly password: string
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
  #token: string | undefined

  constructor(url: URL, secureContext: (() => SecureContext) | undefined, user: EtcdUser | undefined) {
    this.#url = url
    this.#secureContext = secureContext
    this.#user = user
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
    if (this.#user !== undefined && this.#token === undefined && path !== 'auth/authenticate') {
      const response = await this.call<{ token: string }>('auth/authenticate', this.#user, signal).catch(
        (cause: unknown) => Promise.reject(new HearsayError('ERR_UNAVAILABLE', errorMessage(cause), { cause })),
      )
      this.#token = response.token
    }
    const response = await this.#send(path, JSON.stringify(body), signal)
    try {
      for await (const line of lines(response)) {
        if (!line.startsWith('{')) throw new Error(`HTTP status ${response.statusCode}: ${line.slice(0, 200)}`)
        const message = JSON.parse(line) as Failure & { readonly result?: T; readonly error?: Failure | string }
        if (typeof message.error === 'object') throw this.failure(message.error)
        if (response.statusCode !== 200) throw this.failure(message)
        yield message.result ?? (message as T)
      }
    } catch (error) {
      if (error instanceof HearsayError) throw error
      throw this.error('ERR_OUTCOME_UNKNOWN', signal.aborted ? 'no response' : errorMessage(error))
    }
  }

  /** Converts an error that etcd has reported. */
  failure({ grpc_code, code = grpc_code, message = 'unknown error' }: Failure): HearsayError {
    if (message.includes('lease not found')) return this.error('ERR_NO_SUCH_LEASE', 'the lease has ended')
    if (/too large|too many operations/.test(message)) return this.error('ERR_TOO_LARGE', message)
    if (REFUSALS.includes(code)) this.#token = undefined // it may have expired
    // "database space exceeded" is not among these: etcd applies the write that exceeds its quota.
    const isRefusal = REFUSALS.includes(code) || /^etcdserver: (no leader|too many requests)$/.test(message)
    return this.error(isRefusal ? 'ERR_UNAVAILABLE' : 'ERR_OUTCOME_UNKNOWN', message)
  }

  error(code: HearsayError['code'], problem: string): HearsayError {
    return new HearsayError(code, `etcd at ${this.#url.host}: ${problem}`)
  }

  close(): void {
    void this.#transport?.then(({ agent }) => agent.destroy())
  }

  /** Connects, and then sends a request. If connecting fails, etcd has certainly not applied the request. */
  async #send(path: string, body: string, signal: AbortSignal): Promise<IncomingMessage> {
    const isSecure = this.#url.protocol === 'https:'
    this.#transport ??= (isSecure ? import('node:https') : import('node:http')).then(({ Agent, request }) => ({
      agent: new Agent({
        keepAlive: true,
        timeout: 30_000,
        lookup: socketLookup,
      }),
      request,
    }))
    const { agent, request } = await this.#transport
    const headers = {
      'content-length': Buffer.byteLength(body),
      // A member without a leader then refuses requests and ends watches, instead of leaving them waiting.
      ...(!/^(maintenance|cluster)/.test(path) && { 'grpc-metadata-hasleader': 'true' }),
      ...(this.#token !== undefined && { authorization: this.#token }),
    }
    return new Promise((resolve, reject) => {
      let isSent = false
      const options = { method: 'POST', agent, headers, signal, secureContext: this.#readTls() }
      const outgoing = request(new URL(`/v3/${path}`, this.#url), options, resolve)
      const timer = setTimeout(() => outgoing.destroy(new Error('the connection timed out')), CONNECT_TIMEOUT_MS)
      const send = (): void => {
        clearTimeout(timer)
        isSent = true
        outgoing.end(body)
      }
      outgoing.once('socket', (socket) => {
        if (outgoing.reusedSocket) send()
        else socket.once(isSecure ? 'secureConnect' : 'connect', send)
      })
      outgoing.on('error', (error) => {
        clearTimeout(timer)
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

async function* lines(response: IncomingMessage): AsyncGenerator<string> {
  let pending = ''
  for await (const chunk of response.setEncoding('utf8') as AsyncIterable<string>) {
    const [first = '', ...others] = chunk.split('\n')
    pending += first
    if (pending.length > MAX_MESSAGE_BYTES) throw new Error(`a response exceeds ${MAX_MESSAGE_BYTES} bytes`)
    for (const next of others) {
      if (pending !== '') yield pending
      pending = next
    }
  }
  if (pending !== '') yield pending
}
