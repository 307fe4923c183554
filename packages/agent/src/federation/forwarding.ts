import { HearsayError } from 'hearsay'
import { errorMessage } from 'hearsay-common'
import type { Federation } from 'hearsay/plugins'
import type { AgentAccess } from '../access/agent-access.ts'
import { mayReadCatalog, RulePermissions, tokenOf } from '../consul/acl.ts'
import { waitParam } from '../consul/blocking.ts'
import type { ConsulApi } from '../consul/consul-api.ts'
import { responseBody } from '../consul/response-body.ts'
import { ConsulError, type ConsulRequest, type ConsulResponse, type Permissions } from '../consul/route.ts'
import { errorResponse, queryOf, routeOf } from '../consul/router.ts'

const METHOD = 'hearsay.agent.consul'
/** The timeout of a forwarded request. A blocking query's wait time is added to it. */
const TIMEOUT_MS = 15_000
const CATALOG_RULES = ['service::read', 'node::read']

const FORWARDED_HEADER = /^(?:x-consul-[\w-]+|content-type)$/i

/**
 * The JSON header of a forwarded request. `readsCatalog` is true if the forwarding agent allows the client to read the
 * whole catalog.
 */
interface RequestHead {
  readonly method: string
  readonly url: string
  readonly token: string
  readonly readsCatalog: boolean
}

/** Sends a request to the router of a gateway in another datacenter. */
export async function forward(
  federation: Federation,
  datacenter: string,
  request: ConsulRequest,
  access: AgentAccess,
): Promise<ConsulResponse> {
  const { method, url, body, permissions, query, signal } = request
  const readsCatalog = mayReadCatalog(permissions)
  const isLocal = [access.token, ...Object.values(access.sessions)].includes(tokenOf(request))
  const token = isLocal ? 'local' : tokenOf(request) // the secrets of this agent stay here
  const search = new URLSearchParams([...query].filter(([name]) => name !== 'token'))
  const payload = pack({ method, url: `${url.split('?', 1)[0]}?${search.toString()}`, token, readsCatalog }, body)
  const idempotent = method === 'GET'
  const waitMs = idempotent && query.has('index') ? (waitParam(request) * 17) / 16 : 0
  try {
    const options = { idempotent, signal, timeoutMs: waitMs + TIMEOUT_MS }
    const response = unpack(await federation.request(datacenter, METHOD, payload, options))
    const headers = Object.entries(Object(response.head['headers'])).filter(([name]) => FORWARDED_HEADER.test(name))
    return {
      status: Number(response.head['status']),
      headers: Object.fromEntries(headers) as Record<string, string>,
      body: response.body,
    }
  } catch (error) {
    throw toConsulError(error)
  }
}

/** Answers the requests that other datacenters forward to this agent. Only routes that accept `?dc=` are served. */
export function serveForwarded(
  federation: Federation,
  datacenter: string,
  consul: ConsulApi,
  access: AgentAccess,
): void {
  const dispatch = async (request: RequestHead, body: Buffer, signal: AbortSignal): Promise<ConsulResponse> => {
    const { method, url, token, readsCatalog } = request
    const match = consul.router.match(url)
    const query = queryOf(url)
    if (
      match === undefined ||
      routeOf(match, method)?.isForwarded !== true ||
      query.get('dc')?.toLowerCase() !== datacenter
    )
      throw new ConsulError(403, 'Permission denied: this endpoint is not available to other datacenters')
    const call = { method, url, query, body, signal, headers: { 'x-consul-token': token }, isLoopback: false }
    let granted: Permissions = new RulePermissions([])
    let unknownToken: unknown
    try {
      granted = consul.acl.permissionsOf(call, access)
    } catch (error) {
      if (!readsCatalog) throw error
      unknownToken = error // such as the token that the calling agent generated
    }
    const permissions = readsCatalog
      ? new RulePermissions([...granted.rules, ...CATALOG_RULES], granted.tokenName)
      : granted
    const response = await consul.router.dispatch({ ...call, permissions }, match)
    if (response.status !== 403 || unknownToken === undefined) return response
    throw new ConsulError(
      403,
      `ACL not found in datacenter "${datacenter}": add the token to "acl.tokens" on its gateways`,
    )
  }
  federation.handle(METHOD, async (payload, { signal }) => {
    const { head, body: requestBody } = unpack(payload)
    const [method = '', url = '', token = ''] = [head['method'], head['url'], head['token']].map(String)
    const request = { method, url, token, readsCatalog: head['readsCatalog'] === true }
    const response = await dispatch(request, requestBody, signal).catch(errorResponse)
    const { body, type } = responseBody(response, queryOf(url).has('pretty'))
    if (!(body instanceof Uint8Array)) throw new Error('a stream cannot be forwarded')
    const headers = { ...(type !== undefined && { 'Content-Type': type }), ...response.headers }
    return pack({ status: response.status ?? 200, headers }, body)
  })
}

/** Converts a federation error to the HTTP status and message prefix that Consul uses. */
export function toConsulError(error: unknown): unknown {
  if (!(error instanceof HearsayError)) return new ConsulError(500, errorMessage(error))
  switch (error.code) {
    case 'ERR_NO_SUCH_DATACENTER':
    case 'ERR_BAD_OPTION':
      return new ConsulError(500, 'No path to datacenter')
    case 'ERR_BUSY':
      return new ConsulError(429, error.message)
    case 'ERR_UNAVAILABLE':
    case 'ERR_NOT_CAUGHT_UP':
    case 'ERR_NO_HANDLER':
      return new ConsulError(500, `Remote DC has no server currently reachable: ${error.message}`)
    case 'ERR_MEMBER_LOST':
    case 'ERR_TIMEOUT':
      return new ConsulError(500, `The outcome of the request is unknown: ${error.message}`)
    default:
      return error
  }
}

/** Encodes a forwarded message: `head` as one line of JSON, followed by `body`. */
function pack(head: object, body: Uint8Array): Buffer {
  return Buffer.concat([Buffer.from(`${JSON.stringify(head)}\n`), body])
}

function unpack({ buffer, byteOffset, length }: Uint8Array): { head: Record<string, unknown>; body: Buffer } {
  const bytes = Buffer.from(buffer, byteOffset, length)
  const end = bytes.indexOf('\n')
  return { head: JSON.parse(bytes.toString('utf8', 0, end)), body: bytes.subarray(end + 1) }
}
