import type { Logger } from 'hearsay'
import { errorMessage } from 'hearsay-common'
import {
  ConsulError,
  type ConsulRequest,
  type ConsulResponse,
  type ConsulRoute,
  DEFAULT_MAX_BODY_BYTES,
} from './route.ts'
import { checkRequestScope } from './scopes.ts'

/** A request before it is routed. */
export type ConsulCall = Omit<ConsulRequest, 'rest' | 'query'>

/**
 * Handles a request for another datacenter (`?dc=`). The function either forwards the request, or calls `route.handle`
 * to answer from a local replica.
 */
export type Forward = (
  datacenter: string,
  request: ConsulRequest,
  route: ConsulRoute,
) => ConsulResponse | Promise<ConsulResponse>

/**
 * The result of matching a request's path. It holds the matching routes, and the part of the path that follows the
 * matched prefix.
 */
export interface RouteMatch {
  readonly routes: readonly ConsulRoute[]
  readonly rest: string
}

/** Maps `HearsayError` codes to HTTP status codes. Unlisted codes get 500. */
const STATUS_CODES: Readonly<Record<string, number>> = {
  ERR_BAD_ADDRESS: 400,
  ERR_BAD_KEY: 400,
  ERR_BAD_OPTION: 400,
  ERR_TOO_LARGE: 413,
  ERR_ABORTED: 503,
  ERR_CLOSED: 503,
  ERR_NOT_CAUGHT_UP: 503,
  ERR_OUTCOME_UNKNOWN: 503,
  ERR_TIMEOUT: 503,
  ERR_UNAVAILABLE: 503,
}

/** Routes the requests of the Consul-compatible API, independently of the transport. */
export class ConsulRouter {
  /**
   * Sends a request to another datacenter. The default implementation always throws. Federation installs a working one.
   */
  forward: Forward = () => {
    throw new ConsulError(500, 'No path to datacenter')
  }
  readonly #datacenter: string
  readonly #logger: Logger
  readonly #routes = new Map<string, ConsulRoute[]>()
  /** The paths of the routes that match by prefix, longest first. */
  #prefixes: string[] = []

  constructor(datacenter: string, logger: Logger) {
    this.#datacenter = datacenter
    this.#logger = logger
  }

  /** Adds routes. Routes with the same path must have different methods. */
  add(routes: readonly ConsulRoute[]): void {
    for (const route of routes) this.#routes.set(route.path, [...(this.#routes.get(route.path) ?? []), route])
    this.#prefixes = [...this.#routes.keys()].filter((path) => /.\/$/.test(path)).sort((a, b) => b.length - a.length)
  }

  /**
   * Finds the routes that match a URL. The path is not normalized, because it may contain a KV key such as `a/../b`.
   */
  match(url: string): RouteMatch | undefined {
    const end = url.indexOf('?')
    const path = end < 0 ? url : url.slice(0, end)
    const key = this.#routes.has(path) ? path : this.#prefixes.find((prefix) => path.startsWith(prefix))
    return key === undefined ? undefined : { routes: this.#routes.get(key) ?? [], rest: path.slice(key.length) }
  }

  /** Handles a request. It never rejects: an error becomes a response. */
  async dispatch(
    call: ConsulCall,
    match: RouteMatch | undefined = this.match(call.url),
    query: URLSearchParams = queryOf(call.url),
  ): Promise<ConsulResponse> {
    try {
      if (match === undefined) throw new ConsulError(404, 'Invalid URL path: not a recognized HTTP API endpoint')
      const route = routeOf(match, call.method)
      if (route === undefined) return describeMethods(match, call.method)
      checkBodySize(route, call.body.length)
      const request = toRequest(call, match.rest, query)
      checkRequestScope(request)
      const datacenter = route.isForwarded === true ? request.query.get('dc') : null
      const isLocal = !datacenter || datacenter.toLowerCase() === this.#datacenter
      return await (isLocal ? route.handle(request) : this.forward(datacenter.toLowerCase(), request, route))
    } catch (error) {
      const isExpected = error instanceof ConsulError || (error instanceof Error && 'code' in error)
      const fields = { method: call.method, route: match?.routes[0]?.path, error: errorMessage(error) } // no token
      if (!isExpected) this.#logger.error(fields, 'a request to the Consul-compatible API failed')
      return errorResponse(error)
    }
  }
}

/** Returns the route for a method, if the path has one. */
export function routeOf({ routes }: RouteMatch, method: string): ConsulRoute | undefined {
  return routes.find(({ methods }) => (methods as readonly string[]).includes(method))
}

/** @throws ConsulError 413 if a body of this size is too large for the route. */
export function checkBodySize(route: ConsulRoute | undefined, bytes: number): void {
  const maxBytes = route?.maxBodyBytes ?? DEFAULT_MAX_BODY_BYTES
  if (bytes > maxBytes)
    throw new ConsulError(413, `Request body(${bytes} bytes) too large, max size: ${maxBytes} bytes`)
}

/** Converts an error to the response that reports it. */
export function errorResponse(error: unknown): ConsulResponse {
  if (error instanceof ConsulError) return { status: error.status, body: error.message }
  const code = error instanceof Error && 'code' in error ? String(error.code) : ''
  return { status: STATUS_CODES[code] ?? 500, body: errorMessage(error) }
}

/** Returns the query parameters of a request target. */
export function queryOf(url: string): URLSearchParams {
  const start = url.indexOf('?')
  return new URLSearchParams(start < 0 ? undefined : url.slice(start))
}

function describeMethods({ routes }: RouteMatch, method: string): ConsulResponse {
  const headers = { Allow: ['OPTIONS', ...routes.flatMap(({ methods }) => methods)].join(',') }
  return method === 'OPTIONS' ? { headers } : { status: 405, headers, body: `method ${method} not allowed` }
}

function toRequest(call: ConsulCall, encodedRest: string, query: URLSearchParams): ConsulRequest {
  const datacenter = query.get('datacenter') // Consul prefers it to ?dc
  if (datacenter) query.set('dc', datacenter)
  if (datacenter !== null) query.delete('datacenter')
  const { method, url, headers, body, isLoopback, client, permissions, signal } = call // much faster than a spread
  return { method, url, headers, body, isLoopback, client, permissions, signal, rest: decode(encodedRest), query }
}

function decode(text: string): string {
  try {
    return text.includes('%') ? decodeURIComponent(text) : text
  } catch {
    throw new ConsulError(400, 'Invalid URL path: it is not valid percent-encoded UTF-8')
  }
}
