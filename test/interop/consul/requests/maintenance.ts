import type { DiffRequest } from '../diff-request.ts'

/** A service that registers again while it is in maintenance mode. */
export const requests: readonly DiffRequest[] = [
  { method: 'PUT', path: '/v1/agent/service/register', body: { Name: 'web' } },
  { method: 'PUT', path: '/v1/agent/service/maintenance/web?enable=true' },
  { method: 'PUT', path: '/v1/agent/service/register', body: { Name: 'web', Port: 80 } },
  { path: '/v1/health/checks/web' },
  { method: 'PUT', path: '/v1/agent/service/register', body: { Name: 'web', Tags: ['v2'] } },
  { path: '/v1/health/checks/web', differs: 'updates the `ServiceTags`' },
  { method: 'PUT', path: '/v1/agent/service/register?replace-existing-checks=true', body: { Name: 'web' } },
  { path: '/v1/health/checks/web', differs: 'does not end its maintenance mode' },
]
