import type { HearsayNode } from 'hearsay'
import type { CatalogView, Federation } from 'hearsay/plugins'
import type { AgentAccess } from '../access/agent-access.ts'
import type { ConsulApi } from '../consul/consul-api.ts'
import { isConsistentRead } from '../consul/query.ts'
import { ConsulError, type ConsulRequest, type ConsulResponse } from '../consul/route.ts'
import { routeOf } from '../consul/router.ts'
import type { AgentNode } from '../options.ts'
import { READY_TIMEOUT_MS } from '../readiness.ts'
import { forward, serveForwarded, toConsulError } from './forwarding.ts'

/**
 * The routes that this agent can answer on behalf of another datacenter, if it has a local copy of the requested
 * service.
 */
const SERVICE_PATHS: ReadonlySet<string> = new Set([
  '/v1/health/service/',
  '/v1/health/checks/',
  '/v1/catalog/service/',
])

/** The maximum number of forwarded requests that may be pending for anonymous clients (those without a token). */
const MAX_ANONYMOUS_FORWARDS = 512

/**
 * Adds federation to the Consul-compatible API: the `?dc=` parameter, the list of datacenters, and access to the WAN
 * pool.
 */
export function attachFederation(
  node: AgentNode,
  wan: HearsayNode | undefined,
  consul: ConsulApi,
  access: AgentAccess,
): void {
  const { federation } = node
  const views = new WeakMap<ConsulRequest, CatalogView>()
  const { viewOf } = consul.catalog
  consul.catalog.viewOf = (request, dependency) => views.get(request) ?? viewOf(request, dependency)
  consul.wan = () => wan
  // The catalog lists the gateways, so a starting agent waits for it, as it does for a local read. If the wait fails,
  // the request that follows reports why.
  const gatewaysListed = async (signal?: AbortSignal): Promise<void> => {
    if (!node.catalog.isReady) await node.catalog.ready({ timeoutMs: READY_TIMEOUT_MS, signal }).catch(() => {})
  }
  consul.datacenters = async () => {
    await gatewaysListed()
    const datacenters = await federation.datacenters().catch((error: unknown) => Promise.reject(toConsulError(error)))
    return datacenters.map(({ name }) => name)
  }
  let anonymousForwards = 0
  const send = async (datacenter: string, request: ConsulRequest): Promise<ConsulResponse> => {
    if (request.permissions.tokenName !== undefined) return forward(federation, datacenter, request)
    if (anonymousForwards >= MAX_ANONYMOUS_FORWARDS)
      throw new ConsulError(
        429,
        `${MAX_ANONYMOUS_FORWARDS} requests without a token are waiting for other datacenters: send a token`,
      )
    anonymousForwards++
    return forward(federation, datacenter, request).finally(() => anonymousForwards--)
  }
  consul.router.forward = async (datacenter, request) => {
    await gatewaysListed(request.signal)
    const match = consul.router.match(request.url)
    const route = match && routeOf(match, request.method)
    if (route === undefined || !SERVICE_PATHS.has(route.path) || isConsistentRead(request))
      return send(datacenter, request)
    return readService(
      federation,
      datacenter,
      request,
      (sent) => send(datacenter, sent),
      (view) => {
        views.set(request, view)
        return route.handle(request)
      },
    )
  }
  if (wan !== undefined) serveForwarded(federation, node.catalog.view.datacenter, consul, access)
}

/** Answers the request from the local copy if the service is replicated. Otherwise forwards the request. */
async function readService(
  federation: Federation,
  datacenter: string,
  request: ConsulRequest,
  send: (request: ConsulRequest) => Promise<ConsulResponse>,
  read: (view: CatalogView) => ConsulResponse | Promise<ConsulResponse>,
): Promise<ConsulResponse> {
  const done = new AbortController()
  try {
    const replica = await federation.replica(datacenter, request.rest, { signal: done.signal }).catch(() => undefined)
    if (replica === undefined) return await send(request)
    const response = await read(replica.view)
    const ageMs = replica.ageMs()
    if (ageMs !== undefined)
      return { ...response, headers: { ...response.headers, 'X-Consul-LastContact': String(Math.ceil(ageMs)) } }
  } finally {
    done.abort()
  }
  // The copy went away during the wait. Only the datacenter itself can say whether the service has gone too.
  const query = new URLSearchParams(request.query)
  query.delete('index')
  return send({ ...request, query })
}
