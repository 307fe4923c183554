import { createRequire } from 'node:module'
import type { FastifyInstance, FastifyReply } from 'fastify'
import type { HearsayNode, LeaveResult, NodeEvent } from 'hearsay'
import type { AgentStores } from '../agent-stores.ts'
import { addDnsRoutes } from '../dns/dns-routes.ts'
import type { DnsServer } from '../dns/dns-server.ts'
import type { KvTarget } from '../kv/kv-target.ts'
import type { AgentNode } from '../options.ts'
import { addAlertmanagerRoutes } from './alertmanager-routes.ts'
import { eventBody, eventsQuery, joinBody, decodePayload, removeBody, tagChangesBody, tagsBody } from './bodies.ts'
import { addControlRoutes, type ControlTarget } from './control-routes.ts'
import { addCoordinateRoutes } from './coordinate-routes.ts'
import { addEvidenceRoutes } from './evidence-routes.ts'
import { addKeyRoutes } from './key-routes.ts'
import { LineStream } from './line-stream.ts'
import type { MonitorTarget } from './monitor-routes.ts'
import { addDiagnosisRoutes } from './diagnosis-routes.ts'
import { addQuarantineRoutes } from './quarantine-routes.ts'
import { RequestError } from './request-error.ts'
import {
  type EventResponse,
  type InfoResponse,
  type JoinResponse,
  type LeaveResponse,
  type MembersResponse,
  type OpenApiDocument,
  type RemoveResponse,
  SCHEMA,
  type StatsResponse,
  type TagsResponse,
  toEventLine,
} from './responses.ts'
import type { StatusResponse } from './status-response.ts'
import { addRingRoutes } from './ring-routes.ts'
import { addStoreRecoveryRoutes } from './store-recovery-routes.ts'
import { addStoreRoutes } from './store-routes.ts'
import { addTopicRoutes } from './topic-routes.ts'
import { validate } from './validate.ts'

/** The parts of the agent that the HTTP routes use. */
export interface RouteTarget extends MonitorTarget, ControlTarget {
  readonly node: AgentNode
  /** The node in the WAN pool, if the agent is a gateway. */
  readonly wan?: HearsayNode | undefined
  readonly stores: AgentStores
  readonly dns: DnsServer
  kv(): KvTarget
  info(): InfoResponse
  status(): StatusResponse
  /** The agent's settings without its secrets. */
  settings(): Readonly<Record<string, unknown>>
  /** Leaves the cluster, then stops the agent. Resolves once the leave has been broadcast. */
  leave(): Promise<LeaveResult>
}

const EVENT_TYPES: readonly NodeEvent['type'][] = [
  'join',
  'leave',
  'fail',
  'update',
  'suspect',
  'refute',
  'reap',
  'event',
  'query',
  'broadcast',
  'broadcast-gap',
  'conflict',
  'transport',
  'partition',
  'linkBroken',
  'healing',
  'healed',
  'quarantine',
  'release',
  'health',
  'selfRefute',
  'storm',
  'equivocation',
  'revocation',
  'warning',
]

/** Adds hearsay's own API, under /v1/hearsay. */
export function addNodeRoutes(http: FastifyInstance, agent: RouteTarget): void {
  addReadRoutes(http, agent)
  addWriteRoutes(http, agent)
  addTagRoutes(http, agent)
  addDiagnosisRoutes(http, agent)
  addTopicRoutes(http, agent.node)
  addKeyRoutes(http, agent.node, agent.wan)
  addEvidenceRoutes(http, agent.node)
  addCoordinateRoutes(http, agent.node)
  addQuarantineRoutes(http, agent.node)
  addRingRoutes(http, agent.node)
  addDnsRoutes(http, agent.dns)
  addStoreRoutes(http, agent.node, agent.stores)
  addStoreRecoveryRoutes(http, agent.node, agent.stores)
  addAlertmanagerRoutes(http, agent.node)
  addControlRoutes(http, agent)
  void http.register(async (scope) => (await import('../browse/routes.ts')).addBrowseRoutes(scope, agent))
}

function addReadRoutes(http: FastifyInstance, agent: RouteTarget): void {
  const { node } = agent
  http.get('/v1/hearsay/members', (): MembersResponse => ({ schema: SCHEMA, members: node.members() }))
  http.get('/v1/hearsay/stats', (): StatsResponse => ({ schema: SCHEMA, ...node.stats() }))
  http.get('/v1/hearsay/info', (): InfoResponse => agent.info())
  http.get('/v1/hearsay/status', (): StatusResponse => agent.status())
  http.get(
    '/v1/hearsay/openapi.json',
    (): OpenApiDocument => createRequire(import.meta.url)('hearsay-agent/openapi.json'),
  )
  http.get('/v1/hearsay/events', (request, reply) => {
    const { types } = validate(eventsQuery, request.query)
    return sendEvents(node, reply, types === undefined ? undefined : parseTypes(types))
  })
}

function addWriteRoutes(http: FastifyInstance, agent: RouteTarget): void {
  const { node } = agent
  http.post('/v1/hearsay/join', (request): Promise<JoinResponse> => {
    const { addresses, replay = false } = validate(joinBody, request.body)
    return node.join(addresses, { replay }).then((result) => ({ schema: SCHEMA, ...result }))
  })
  http.post('/v1/hearsay/event', (request): EventResponse => {
    const { name, coalesce = false, ...payload } = validate(eventBody, request.body)
    return { schema: SCHEMA, ...node.sendEvent(name, decodePayload(payload), { coalesce }) }
  })
  http.post('/v1/hearsay/remove', (request): Promise<RemoveResponse> => {
    const { name, ...options } = validate(removeBody, request.body)
    return node.remove(name, options).then(() => ({ schema: SCHEMA, removed: true }))
  })
  http.post(
    '/v1/hearsay/leave',
    (): Promise<LeaveResponse> => agent.leave().then((result) => ({ schema: SCHEMA, left: true, ...result })),
  )
}

function addTagRoutes(http: FastifyInstance, { node }: RouteTarget): void {
  const currentTags = (): TagsResponse => ({ schema: SCHEMA, tags: node.tags })
  http.get('/v1/hearsay/tags', currentTags)
  http.put('/v1/hearsay/tags', (request) => {
    node.setTags(validate(tagsBody, request.body).tags)
    return currentTags()
  })
  http.patch('/v1/hearsay/tags', (request) => {
    const { set, delete: deletedTags } = validate(tagChangesBody, request.body)
    const kept = Object.entries(node.tags).filter(([key]) => !deletedTags.includes(key))
    node.setTags({ ...Object.fromEntries(kept), ...set })
    return currentTags()
  })
}

function parseTypes(text: string): NodeEvent['type'][] {
  return text.split(',').map((name) => {
    const type = EVENT_TYPES.find((known) => known === name)
    if (type !== undefined) return type
    throw new RequestError(400, 'ERR_BAD_REQUEST', `types: "${name}" is not one of ${EVENT_TYPES.join(', ')}`)
  })
}

/** Streams a node's events. A client that reads too slowly receives a `gap` event. */
async function sendEvents(
  node: HearsayNode,
  reply: FastifyReply,
  types: readonly NodeEvent['type'][] | undefined,
): Promise<FastifyReply> {
  const lines = new LineStream(reply)
  const events = node.events({ signal: lines.closed, ...(types === undefined ? {} : { types }) })
  for await (const event of events) await lines.write(toEventLine(event))
  lines.end()
  return reply
}
