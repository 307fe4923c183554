import type { ConsulRoute } from './route.ts'

const ALL_METHODS = ['GET', 'PUT', 'POST', 'DELETE'] as const

/** The features of Consul that hearsay does not have, by path. */
const UNSUPPORTED: Readonly<Record<string, string>> = {
  'agent/connect': 'service mesh',
  'agent/token': 'agent tokens',
  'catalog/connect': 'service mesh',
  'catalog/gateway-services': 'service mesh',
  config: 'configuration entries',
  connect: 'service mesh',
  'discovery-chain': 'service mesh',
  'health/connect': 'service mesh',
  'health/ingress': 'service mesh',
  internal: 'web UI',
  namespace: 'namespaces',
  namespaces: 'namespaces',
  'operator/autopilot': 'Raft servers',
  'operator/raft': 'Raft servers',
  partition: 'admin partitions',
  partitions: 'admin partitions',
  peering: 'cluster peering',
  peerings: 'cluster peering',
  snapshot: 'snapshots',
}

const SECTIONS = ['agent', 'catalog', 'coordinate', 'event', 'health', 'operator', 'sd', 'session', 'status']

/** Returns routes that refuse a request and explain why. */
export function refusalRoutes(): ConsulRoute[] {
  const refuse = (path: string, status: number, body: string, methods: ConsulRoute['methods'] = ALL_METHODS) => ({
    methods,
    path: `/v1/${path}`,
    handle: () => ({ status, body }),
  })
  const missing = (feature: string): string => `hearsay does not implement Consul's ${feature}`
  return [
    { methods: ['GET'], path: '/', handle: () => ({ body: 'Consul Agent API, served by hearsay' }) },
    refuse('query', 404, missing('prepared queries'), ['POST']),
    refuse('query/', 404, missing('prepared queries')),
    refuse('acl/', 401, 'ACL support disabled: hearsay reads its tokens from the "acl" setting'),
    ...Object.entries(UNSUPPORTED).flatMap(([path, feature]) =>
      [path, `${path}/`].map((each) => refuse(each, 404, missing(feature))),
    ),
    ...SECTIONS.map((section) => refuse(`${section}/`, 404, 'Invalid URL path: not a recognized HTTP API endpoint')),
  ]
}
