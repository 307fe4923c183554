import type { IncomingMessage, ServerResponse } from 'node:http'
import type { FastifyInstance } from 'fastify'
import type { AgentMetrics, MetricsText } from '../metrics/agent-metrics.ts'
import type { Readiness } from '../readiness.ts'
import { sendInternalError } from './http-server.ts'
import { type LiveResponse, type ReadyResponse, SCHEMA } from './responses.ts'

/** The parts of the agent that the health and metrics routes use. */
export interface MonitorTarget {
  readonly readiness: Readiness
  readonly metrics: AgentMetrics
}

type Result = MetricsText & { readonly status: number }

const ROUTES = new Map<string, (target: MonitorTarget) => Promise<Result>>([
  ['/v1/hearsay/health/live', () => json(200, { schema: SCHEMA, live: true })],
  [
    '/v1/hearsay/health/ready',
    ({ readiness: { notReadyReason: reason } }) =>
      reason === undefined
        ? json(200, { schema: SCHEMA, ready: true })
        : json(503, { schema: SCHEMA, ready: false, reason }),
  ],
  ['/metrics', async ({ metrics }) => ({ status: 200, ...(await metrics.read()) })],
])

function json(status: number, body: LiveResponse | ReadyResponse): Promise<Result> {
  return Promise.resolve({ status, contentType: 'application/json; charset=utf-8', text: JSON.stringify(body) })
}

/** Adds the health and metrics routes. They are read-only and reveal no member names. */
export function addMonitorRoutes(http: FastifyInstance, target: MonitorTarget): void {
  target.metrics.requests.watch(http)
  for (const [path, handle] of ROUTES)
    http.get(path, async (_request, reply) => {
      const { status, contentType, text } = await handle(target)
      return reply.code(status).type(contentType).send(text)
    })
}

/**
 * Serves GET requests for health and metrics, so that they do not require loading Fastify. Returns false for any other
 * request.
 */
export function serveMonitorRoute(target: MonitorTarget, request: IncomingMessage, response: ServerResponse): boolean {
  const { method, url = '', headers } = request
  const handle = ROUTES.get(url)
  const hasBody = (headers['content-length'] ?? headers['transfer-encoding']) !== undefined
  if (handle === undefined || method !== 'GET' || hasBody) return false
  const respond = async (): Promise<void> => {
    const startedAt = performance.now()
    const { status, contentType, text } = await handle(target)
    response.writeHead(status, { 'content-type': contentType, 'content-length': Buffer.byteLength(text) }).end(text)
    target.metrics.requests.add(url, method, String(status), performance.now() - startedAt)
  }
  respond().catch((error: unknown) => sendInternalError(response, error))
  return true
}
