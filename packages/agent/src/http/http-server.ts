import { fastify, type FastifyInstance } from 'fastify'
import { formatHostPort } from '../../../hearsay/src/base/ip.ts'
import type { ListenSetting } from '../default-address.ts'
import { checkListenAddress, listenError } from '../listen-address.ts'
import { type ErrorAnswer, SCHEMA } from './shapes.ts'

const BODY_LIMIT_BYTES = 131_072
/** A client that begins a request and does not end it is not waited for. */
const REQUEST_TIMEOUT_MS = 30_000

/** One port on which an agent answers over HTTP. */
export class HttpServer {
  readonly #setting: ListenSetting
  readonly #http: FastifyInstance
  #address = ''

  /** @param setting what gives its address, for errors */
  constructor(setting: ListenSetting, addRoutes: (http: FastifyInstance) => void) {
    this.#setting = setting
    this.#http = fastify({
      bodyLimit: BODY_LIMIT_BYTES,
      requestTimeout: REQUEST_TIMEOUT_MS,
      forceCloseConnections: true,
      return503OnClosing: true,
    })
    this.#http.removeContentTypeParser('text/plain') // a page may send that to any host without asking
    this.#http.setErrorHandler((error, _request, reply) => {
      const { status, code, message } = describeFault(error as Fault)
      return reply.code(status).send(refusal(code, message))
    })
    this.#http.setNotFoundHandler((request, reply) =>
      reply.code(404).send(refusal('ERR_NO_ROUTE', `nothing is served for ${request.method} ${request.url}`)),
    )
    addRoutes(this.#http)
  }

  /** Where it listens, "host:port". */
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

/** What the node refuses is the caller's fault, or the moment's. */
const STATUS: Readonly<Record<string, number>> = {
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
  ERR_ANSWERED: 409,
  ERR_TOO_LATE: 409,
  ERR_CLOSED: 503,
  ERR_DAMAGED: 503,
  ERR_UNAVAILABLE: 504,
  ERR_DISK_FULL: 507,
  ERR_STORE_FULL: 507,
}

type Fault = Error & { readonly statusCode?: number; readonly code?: string }

/** Status, code and words for whatever a route threw. */
function describeFault({ statusCode = 500, code = 'ERR_INTERNAL', message }: Fault): {
  status: number
  code: string
  message: string
} {
  if (code.startsWith('FST_')) {
    const advice = statusCode === 415 ? '; send JSON, with "content-type: application/json"' : ''
    return { status: statusCode, code: 'ERR_BAD_REQUEST', message: `${message}${advice}` }
  }
  return { status: STATUS[code] ?? statusCode, code, message }
}

function refusal(code: string, message: string): ErrorAnswer {
  return { schema: SCHEMA, error: { code, message } }
}
