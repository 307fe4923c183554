import type { FastifyInstance } from 'fastify'
import type { AgentMetrics } from '../metrics/agent-metrics.ts'
import type { Readiness } from '../readiness.ts'
import { SCHEMA } from './shapes.ts'

/** What the routes for those who watch an agent need of it. */
export interface MonitorTarget {
  readonly readiness: Readiness
  readonly metrics: AgentMetrics
}

/** Health and metrics: nothing here changes the agent, or tells who its members are. */
export function addMonitorRoutes(http: FastifyInstance, { readiness, metrics }: MonitorTarget): void {
  metrics.requests.watch(http)
  http.get('/v1/hearsay/health/live', () => ({ schema: SCHEMA, live: true }))
  http.get('/v1/hearsay/health/ready', (_request, reply) => {
    const reason = readiness.obstacle
    if (reason === undefined) return reply.send({ schema: SCHEMA, ready: true })
    return reply.code(503).send({ schema: SCHEMA, ready: false, reason })
  })
  http.get('/metrics', async (_request, reply) => {
    const { contentType, text } = await metrics.read()
    return reply.type(contentType).send(text)
  })
}
