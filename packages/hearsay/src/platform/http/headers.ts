import type { IncomingMessage, OutgoingHttpHeaders } from 'node:http'

const HOPS = 'hearsay-hops'
const TIMEOUT = 'hearsay-timeout-ms'

/**
 * The headers that are not forwarded (RFC 9110, section 7.6.1). `Expect` is on the list because this server has already
 * answered it. `Trailer` is on the list because trailers are not forwarded.
 */
const HOP_BY_HOP = new Set([
  'connection',
  'expect',
  'keep-alive',
  'proxy-authenticate',
  'proxy-authorization',
  'proxy-connection',
  'te',
  'trailer',
  'transfer-encoding',
  'upgrade',
])

/** The forwarding budget of a request: how many times it has been forwarded, and how much time it has left. */
export interface Budget {
  readonly hops: number
  readonly timeoutMs: number
}

/**
 * Reads the hop count and the remaining time from a request's headers. The time is capped at `maxTimeoutMs`, because a
 * client can forge headers.
 */
export function readBudget({ headers }: IncomingMessage, maxTimeoutMs: number): Budget {
  const read = (name: string): number | undefined =>
    /^[1-9]\d{0,9}$/.test(String(headers[name])) ? Number(headers[name]) : undefined
  return { hops: read(HOPS) ?? 0, timeoutMs: Math.min(maxTimeoutMs, read(TIMEOUT) ?? maxTimeoutMs) }
}

/** Returns whether a request announces a body. */
export function hasBody({ headers }: IncomingMessage): boolean {
  return headers['transfer-encoding'] !== undefined || Number(headers['content-length']) > 0
}

/** Returns the headers for forwarding a request. */
export function requestHeaders(request: IncomingMessage, { hops, timeoutMs }: Budget): OutgoingHttpHeaders {
  const headers = endToEnd(request.headers)
  // Whatever `Connection` lists: without its framing, the owner would read the body as another request.
  for (const name of ['host', 'content-length', 'transfer-encoding'])
    if (request.headers[name] !== undefined) headers[name] = request.headers[name]
  const clients = [request.headers['x-forwarded-for'] ?? [], request.socket.remoteAddress ?? 'unknown']
  headers['x-forwarded-for'] = clients.flat().join(', ')
  headers['x-forwarded-proto'] =
    request.headers['x-forwarded-proto'] ?? ('encrypted' in request.socket ? 'https' : 'http')
  headers[HOPS] = hops
  headers[TIMEOUT] = timeoutMs
  return headers
}

/** Returns a copy of the headers. Omits the hop-by-hop headers, because they apply to only one connection. */
export function endToEnd(headers: NodeJS.Dict<string | string[]>): OutgoingHttpHeaders {
  const listed = String(headers['connection'] ?? '')
    .split(',')
    .map((name) => name.trim().toLowerCase())
  return Object.fromEntries(Object.entries(headers).filter(([name]) => !HOP_BY_HOP.has(name) && !listed.includes(name)))
}
