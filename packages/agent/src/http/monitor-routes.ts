import type { FastifyInstance } from 'fastify'
import type { AgentMetrics } from '../metrics/agent-metrics.ts'
import type { Readiness } from '../readiness.ts'
import { SCHEMA } from './responses.ts'

/** The parts of the agent that the health and metrics routes use. */
export interface MonitorTarget {
  readonly readiness: Readiness
  readonly metrics: AgentMetrics
}

/** Adds the health and metrics routes. They are read-only and reveal no member names. */
export function addMonitorRoutes(http: FastifyInstance, { readiness, metrics }: MonitorTarget): void {
  metrics.requests.watch(http)
  http.get('/v1/hearsay/health/live', () => ({ schema: SCHEMA, live: true }))
  http.get('/v1/hearsay/health/ready', (_request, reply) => {
    const reason = readiness.notReadyReason
    if (reason === undefined) return reply.send({ schema: SCHEMA, ready: true })
    return reply.code(503).send({ schema: SCHEMA, ready: false, reason })
  })
  http.get('/metrics', async (_request, reply) => {
    const { contentType, text } = await metrics.read()
    return reply.type(contentType).send(text)
  })
}
