import { HearsayError } from 'hearsay'
import { errorMessage } from 'hearsay-common'
import type { Federation } from 'hearsay/plugins'
import * as v from 'valibot'
import type { AgentAccess } from '../access/agent-access.ts'
import { mayReadCatalog, RulePermissions, sha256, tokenOf } from '../consul/acl.ts'
import { waitParam } from '../consul/blocking.ts'
import type { ConsulApi } from '../consul/consul-api.ts'
import { responseBody, SANDBOX_HEADERS } from '../consul/response-body.ts'
import { ConsulError, type ConsulRequest, type ConsulResponse, type Permissions } from '../consul/route.ts'
import { errorResponse, queryOf, routeOf } from '../consul/router.ts'
import { readPeerJson } from '../peer-json.ts'
import { encryptToken, responseMac, TokenDecrypter } from './encrypted-token.ts'

const METHOD = 'hearsay.agent.consul'
/** The timeout of a forwarded request. A blocking query's wait time is added to it. */
const TIMEOUT_MS = 15_000
const CATALOG_RULES = ['service::read', 'node::read']
/** The routes that a gateway can serve even if it does not know the client's token. */
const CATALOG_PATH = /^\/v1\/(?:catalog|health|coordinate|status)\//
/** The HTTP statuses that report the result of a request. All other statuses mean that the request failed. */
const RESULTS = [200, 404, 409]
/** Replaces a token that this agent cannot decrypt, so that the request does not count as anonymous. */
const UNKNOWN_TOKEN = 'unknown token'

const word = v.pipe(v.string(), v.maxLength(64))
/** The JSON header of a forwarded request. */
const requestHead = v.object({
  method: word,
  url: v.string(),
  /** The client's token, if it has one. */
  encrypted: v.optional(v.object({ id: word, nonce: word, at: v.number(), data: v.string() })),
  /** Whether the forwarding agent allows the client to read the whole catalog. */
  readsCatalog: v.boolean(),
})

const digits = v.exactOptional(v.pipe(v.string(), v.regex(/^\d{1,20}$/)))
const flag = v.exactOptional(v.picklist(['true', 'false']))
/** The JSON header of a response. Of its HTTP headers, only the metadata of a query is read. */
const responseHead = v.object({
  mac: v.optional(word),
  status: v.union([v.literal(200), v.pipe(v.number(), v.integer(), v.minValue(400), v.maxValue(599))]),
  headers: v.object({
    'X-Consul-Index': digits,
    'X-Consul-LastContact': digits,
    'X-Consul-KnownLeader': flag,
    'X-Consul-Results-Filtered-By-ACLs': flag,
    'X-Consul-Effective-Consistency': v.exactOptional(v.picklist(['leader', 'consistent', 'stale'])),
  }),
})

/** Sends a request to the router of a gateway in another datacenter. */
export async function forward(
  federation: Federation,
  datacenter: string,
  request: ConsulRequest,
): Promise<ConsulResponse> {
  const { method, body, permissions, query, signal } = request
  const [path = ''] = request.url.split('?', 1)
  const url = `${path}?${new URLSearchParams([...query].filter(([name]) => name !== 'token')).toString()}`
  const token = tokenOf(request)
  // Any member can pose as a gateway, and any gateway as a datacenter.
  const encrypted = token === '' ? undefined : encryptToken(token, { method, url, body })
  const payload = pack({ method, url, encrypted, readsCatalog: mayReadCatalog(permissions) }, body)
  const idempotent = method === 'GET'
  const waitMs = idempotent && query.has('index') ? (waitParam(request) * 17) / 16 : 0
  try {
    const options = { idempotent, signal, timeoutMs: waitMs + TIMEOUT_MS }
    const response = unpack(responseHead, await federation.request(datacenter, METHOD, payload, options))
    if (response === undefined)
      throw new Error(`Datacenter "${datacenter}" sent an invalid response: check its gateways`)
    const { status, mac } = response.head
    const needsMac = encrypted !== undefined && RESULTS.includes(status) && (!idempotent || !CATALOG_PATH.test(path))
    if (needsMac && mac !== responseMac(token, encrypted, response.head, response.body))
      throw new Error(
        `The outcome of the request is unknown, because the response does not prove that datacenter "${datacenter}" knows the token: add it to "acl.tokens" on its gateways`,
      )
    const headers = { ...response.head.headers, ...SANDBOX_HEADERS }
    if (response.body.length === 0) return { status, headers }
    const isRaw =
      idempotent && path.startsWith('/v1/kv/') && query.has('raw') && !query.has('keys') && !query.has('recurse')
    const isJson = status === 200 ? !isRaw : status === 409 && path === '/v1/txn'
    return {
      status,
      headers: { ...headers, ...(isJson && { 'Content-Type': 'application/json' }) },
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
  const decrypter = new TokenDecrypter()
  const dispatch = async (
    request: v.InferOutput<typeof requestHead>,
    body: Buffer,
    signal: AbortSignal,
    onToken: (token: string) => void,
  ): Promise<ConsulResponse> => {
    const { method, url, encrypted, readsCatalog } = request
    const match = consul.router.match(url)
    const query = queryOf(url)
    if (
      match === undefined ||
      routeOf(match, method)?.isForwarded !== true ||
      query.get('dc')?.toLowerCase() !== datacenter
    )
      throw new ConsulError(403, 'Permission denied: this endpoint is not available to other datacenters')
    const hashes = [...access.tokens.map(sha256), ...consul.acl.secretHashes]
    const token = encrypted ? (decrypter.decrypt(encrypted, { method, url, body }, hashes) ?? UNKNOWN_TOKEN) : ''
    if (token !== UNKNOWN_TOKEN) onToken(token)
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
    const request = unpack(requestHead, payload)
    if (request === undefined) throw new HearsayError('ERR_UNDECODABLE', 'the forwarded request is invalid')
    let token = ''
    const response = await dispatch(request.head, request.body, signal, (known) => (token = known)).catch(errorResponse)
    const { body } = responseBody(response, queryOf(request.head.url).has('pretty'))
    if (!(body instanceof Uint8Array)) throw new Error('a stream cannot be forwarded')
    const { status = 200, headers = {} } = response
    const { encrypted } = request.head
    const mac = encrypted && token !== '' ? responseMac(token, encrypted, { status, headers }, body) : undefined
    return pack({ status, headers, mac }, body)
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

function unpack<T>(schema: v.GenericSchema<unknown, T>, message: Uint8Array): { head: T; body: Buffer } | undefined {
  const bytes = Buffer.from(message.buffer, message.byteOffset, message.length)
  const end = bytes.indexOf('\n') + 1
  const head = readPeerJson(schema, bytes.subarray(0, end))
  return head === undefined ? undefined : { head, body: bytes.subarray(end) }
}
