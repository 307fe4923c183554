import { fastify, type FastifyInstance } from 'fastify'
import { formatHostPort } from 'hearsay/internal/base'
import type { ListenSetting } from '../default-address.ts'
import { checkListenAddress, listenError } from '../listen-address.ts'
import { type ErrorResponse, SCHEMA } from './responses.ts'

const BODY_LIMIT_BYTES = 131_072
/** The time allowed for receiving a complete request. */
const REQUEST_TIMEOUT_MS = 30_000

/** One HTTP listener of an agent. */
export class HttpServer {
  readonly #setting: ListenSetting
  readonly #http: FastifyInstance
  #address = ''

  /** @param setting - The setting that holds the address, for error messages. */
  constructor(setting: ListenSetting, addRoutes: (http: FastifyInstance) => void) {
    this.#setting = setting
    this.#http = fastify({
      bodyLimit: BODY_LIMIT_BYTES,
      requestTimeout: REQUEST_TIMEOUT_MS,
      forceCloseConnections: true,
      return503OnClosing: true,
    })
    this.#http.removeContentTypeParser('text/plain') // browsers send text/plain cross-origin without a preflight
    this.#http.setErrorHandler((error, _request, reply) => {
      const { status, code, message } = describeError(error as RouteError)
      return reply.code(status).send(errorBody(code, message))
    })
    this.#http.setNotFoundHandler((request, reply) =>
      reply.code(404).send(errorBody('ERR_NO_ROUTE', `no route for ${request.method} ${request.url}`)),
    )
    addRoutes(this.#http)
  }

  /** The bound `host:port`. */
  get address(): string {
    return this.#address
  }

  /** @throws HearsayError ERR_BAD_ADDRESS, ERR_INSECURE_BIND or ERR_PORT_IN_USE */
  async listen(address: string, isInsecureAllowed: boolean): Promise<void> {
    const { host, port } = checkListenAddress(this.#setting, address, isInsecureAllowed)
    try {
      await this.#http.listen({ host, port, exclusive: true })
    } catch (error) {
      throw listenError(this.#setting, address, error)
    }
    const bound = this.#http.server.address()
    this.#address = bound === null || typeof bound === 'string' ? address : formatHostPort(bound.address, bound.port)
  }

  async close(): Promise<void> {
    await this.#http.close()
  }
}

/** HTTP status codes by error code. */
const STATUS_CODES: Readonly<Record<string, number>> = {
  ERR_BAD_ADDRESS: 400,
  ERR_BAD_CONFIG: 409,
  ERR_BAD_KEY: 400,
  ERR_BAD_OPTION: 400,
  ERR_NO_SUCH_MEMBER: 404,
  ERR_MEMBER_ALIVE: 409,
  ERR_TAGS_TOO_LARGE: 413,
  ERR_EVENT_TOO_LARGE: 413,
  ERR_TOO_LARGE: 413,
  ERR_BUSY: 409,
  ERR_KEY_IN_USE: 409,
  ERR_READ_ONLY_PARTITION: 409,
  ERR_UNSUPPORTED: 409,
  ERR_ALREADY_RESPONDED: 409,
  ERR_DEADLINE_EXCEEDED: 409,
  ERR_CLOSED: 503,
  ERR_CORRUPT: 503,
  ERR_UNAVAILABLE: 504,
  ERR_DISK_FULL: 507,
  ERR_STORE_FULL: 507,
}

type RouteError = Error & { readonly statusCode?: number; readonly code?: string }

/** Maps an error thrown by a route to a status, an error code and a message. */
function describeError({ statusCode = 500, code = 'ERR_INTERNAL', message }: RouteError): {
  status: number
  code: string
  message: string
} {
  if (code.startsWith('FST_')) {
    const advice = statusCode === 415 ? '; send JSON, with "content-type: application/json"' : ''
    return { status: statusCode, code: 'ERR_BAD_REQUEST', message: `${message}${advice}` }
  }
  return { status: STATUS_CODES[code] ?? statusCode, code, message }
}

function errorBody(code: string, message: string): ErrorResponse {
  return { schema: SCHEMA, error: { code, message } }
}
