import type { IncomingMessage, OutgoingHttpHeaders } from 'node:http'
import { HearsayError } from 'hearsay-common'

const HOPS = 'hearsay-hops'
const TIMEOUT = 'hearsay-timeout-ms'
/** Node.js silently drops the headers after the first 1,000, which would include those that middleware has added. */
const MAX_HEADERS = 256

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

/** Returns the headers for forwarding a request. @throws {HearsayError} `ERR_TOO_LARGE` */
export function requestHeaders(request: IncomingMessage, { hops, timeoutMs }: Budget): OutgoingHttpHeaders {
  if (request.rawHeaders.length > 2 * MAX_HEADERS)
    throw new HearsayError('ERR_TOO_LARGE', `a request may have at most ${MAX_HEADERS} headers`)
  const { headers, socket } = request
  const own: OutgoingHttpHeaders = {
    'x-forwarded-for': [headers['x-forwarded-for'] ?? [], socket.remoteAddress ?? 'unknown'].flat().join(', '),
    'x-forwarded-proto': headers['x-forwarded-proto'] ?? ('encrypted' in socket ? 'https' : 'http'),
    [HOPS]: hops,
    [TIMEOUT]: timeoutMs,
  }
  // Without its framing, the owner would read the body as another request.
  for (const name of ['host', 'content-length', 'transfer-encoding'])
    if (headers[name] !== undefined) own[name] = headers[name]
  // The list in `Connection` is ignored, or a client could remove a header that middleware has set. This member's own
  // headers come first, in case the owner has a low `maxHeadersCount`.
  return { ...own, ...endToEnd({ ...headers, connection: '' }), ...own }
}

/** Returns a copy of the headers. Omits the hop-by-hop headers, because they apply to only one connection. */
export function endToEnd(headers: NodeJS.Dict<string | string[]>): OutgoingHttpHeaders {
  const listed = String(headers['connection'] ?? '')
    .split(',')
    .map((name) => name.trim().toLowerCase())
  return Object.fromEntries(Object.entries(headers).filter(([name]) => !HOP_BY_HOP.has(name) && !listed.includes(name)))
}
