import type { DiffRequest } from '../diff-request.ts'

/** Requests for a datacenter that does not exist. The check `federation` covers those that do. */
export const requests: readonly DiffRequest[] = [
  { path: '/v1/health/service/web?dc=dc9' },
  { path: '/v1/catalog/service/web?dc=dc9&stale' },
  { path: '/v1/catalog/services?dc=dc9&index=1&wait=1s' },
  { path: '/v1/kv/a?dc=dc9' },
  { method: 'PUT', path: '/v1/kv/a?dc=dc9', body: 'value' },
  { path: '/v1/agent/services?dc=dc9' },
  { name: 'web.service.dc9.consul', type: 'A' },
  { name: 'n1.node.dc9.consul', type: 'A' },
]
