import { createRequire } from 'node:module'
import type { FastifyInstance, FastifyReply } from 'fastify'
import type { HearsayNode, LeaveResult, NodeEvent } from 'hearsay'
import { isVisitor } from 'hearsay-common'
import type { AgentStores } from '../agent-stores.ts'
import { isKnownToMembers, bootstrapMembers, takeInventory } from '../diagnosis/inventory.ts'
import { addDnsRoutes } from '../dns/dns-routes.ts'
import type { DnsServer } from '../dns/dns-server.ts'
import { encodeText } from '../encode-text.ts'
import type { KvTarget } from '../kv/kv-target.ts'
import type { AgentNode } from '../options.ts'
import { addAlertmanagerRoutes } from './alertmanager-routes.ts'
import {
  decodePayload,
  eventBody,
  eventsQuery,
  joinBody,
  PUBLISH_BODY_BYTES,
  publishBody,
  removeBody,
  rttQuery,
  subscribeQuery,
  tagChangesBody,
  tagsBody,
  traceQuery,
} from './bodies.ts'
import { addControlRoutes, type ControlTarget } from './control-routes.ts'
import { addDiagnosisRoutes } from './diagnosis-routes.ts'
import { addEvidenceRoutes } from './evidence-routes.ts'
import { addKeyRoutes, requireWan } from './key-routes.ts'
import { LineStream } from './line-stream.ts'
import type { MonitorTarget } from './monitor-routes.ts'
import { addQuarantineRoutes } from './quarantine-routes.ts'
import { RequestError } from './request-error.ts'
import {
  type CoordinatesResponse,
  type EventResponse,
  type InfoResponse,
  type JoinResponse,
  type BootstrapResponse,
  type LeaveResponse,
  type MembersResponse,
  type OpenApiDocument,
  type PublishResponse,
  type RemoveResponse,
  type RttResponse,
  SCHEMA,
  type StatsResponse,
  type TagsResponse,
  toEventLine,
  toTraceResponse,
  type TraceResponse,
} from './responses.ts'
import { addMapRoutes } from './map-routes.ts'
import { addRingRoutes } from './ring-routes.ts'
import { singleFlight } from './single-flight.ts'
import { stableTraces } from './stable-traces.ts'
import type { StatusResponse } from './status-response.ts'
import { addMapBackupRoutes } from './map-backup-routes.ts'
import { addStoreRecoveryRoutes } from './store-recovery-routes.ts'
import { addStoreRoutes } from './store-routes.ts'
import { sendTopic } from './topic-lines.ts'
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
  addMapRoutes(http, agent.node)
  addDnsRoutes(http, agent.dns)
  addStoreRoutes(http, agent.node, agent.stores)
  addStoreRecoveryRoutes(http, agent.node, agent.stores)
  addMapBackupRoutes(http, agent.node, () => agent.stores.uploadFolder)
  addAlertmanagerRoutes(http, agent.node)
  addControlRoutes(http, agent)
  void http.register(async (scope) => (await import('../browse/routes.ts')).addBrowseRoutes(scope, agent))
}

function addReadRoutes(http: FastifyInstance, agent: RouteTarget): void {
  const { node } = agent
  http.get(
    '/v1/hearsay/members',
    async (): Promise<MembersResponse> => ({
      schema: SCHEMA,
      members: isVisitor(node.name) ? (await takeInventory(node)).members : node.members(),
    }),
  )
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
  http.post('/v1/hearsay/bootstrap', async (): Promise<BootstrapResponse> => {
    if (isVisitor(node.name)) return { schema: SCHEMA, started: await bootstrapMembers(node) }
    const started = [node.bootstrap(), agent.wan?.bootstrap()].includes(true)
    return { schema: SCHEMA, started }
  })
  http.post('/v1/hearsay/event', (request): EventResponse => {
    const { name, coalesce = false, ...payload } = validate(eventBody, request.body)
    return { schema: SCHEMA, ...node.sendEvent(name, decodePayload(payload), { coalesce }) }
  })
  http.post('/v1/hearsay/remove', (request) => remove(agent, request.body))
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

/** Adds the routes for network coordinates and round-trip estimates. */
function addCoordinateRoutes(http: FastifyInstance, node: HearsayNode): void {
  http.get('/v1/hearsay/rtt', (request): RttResponse => {
    const { a, b = node.name } = validate(rttQuery, request.query)
    const rttMs = node.rtt(a, b)
    if (rttMs !== undefined) return { schema: SCHEMA, a, b, rttMs }
    const unknown = [a, b].filter((name) => node.coordinate(name) === undefined).join(' and ')
    const reason = 'the agent knows only the coordinates of members that it has probed and that report one'
    throw new RequestError(404, 'ERR_NOT_FOUND', `no coordinate is known for ${unknown}: ${reason}`)
  })
  http.get('/v1/hearsay/coordinates', (): CoordinatesResponse => {
    const known = node.members().flatMap(({ name }) => {
      const coordinate = node.coordinate(name)
      return coordinate === undefined ? [] : [{ name, ...coordinate }]
    })
    return { schema: SCHEMA, coordinates: known }
  })
}

/** Adds the routes for publishing, subscribing and tracing. */
function addTopicRoutes(http: FastifyInstance, node: HearsayNode): void {
  http.post(
    '/v1/hearsay/publish',
    { bodyLimit: PUBLISH_BODY_BYTES },
    async (request, reply): Promise<PublishResponse> => {
      const { topic: name, delivery, codec, ...payload } = validate(publishBody, request.body)
      const message = encodeText(codec, decodePayload(payload))
      const disconnected = new AbortController()
      reply.raw.once('close', () => disconnected.abort()) // stop waiting for slow subscribers if the client disconnects
      const topic = node.topic(name, { delivery })
      // so that `sentTo` is right for the agent's first message too; the message is delivered either way
      if (node.members().length > 1) await topic.ready({ signal: AbortSignal.timeout(1000) }).catch(() => {})
      return { schema: SCHEMA, ...(await topic.publish(message, { signal: disconnected.signal })) }
    },
  )
  http.get('/v1/hearsay/subscribe', (request, reply) => {
    const { topic, ...options } = validate(subscribeQuery, request.query)
    return sendTopic(node.topic(topic, options), reply)
  })
  const sendTestMessage = singleFlight(() => node.sendTestMessage())
  const trace = singleFlight(stableTraces(node))
  http.post(
    '/v1/hearsay/test-message',
    (): Promise<PublishResponse> => sendTestMessage().then((result) => ({ schema: SCHEMA, ...result })),
  )
  http.get('/v1/hearsay/trace', (request): Promise<TraceResponse> => {
    const { id, timeoutMs } = validate(traceQuery, request.query)
    return trace(id, timeoutMs === undefined ? {} : { timeoutMs }).then(toTraceResponse)
  })
}

async function remove(agent: RouteTarget, body: unknown): Promise<RemoveResponse> {
  const { name, wan, ...options } = validate(removeBody, body)
  const pool = wan ? requireWan(agent.wan) : agent.node
  const isKnown = pool.member(name) !== undefined
  // A visitor (a node that joins briefly to run a command) does not list the members that failed before it joined, so
  // it asks the other members whether they know the name.
  const isReported = !isKnown && (await takeInventory(pool)).members.some((member) => member.name === name)
  // Ask first, because the members forget a pruned name.
  const isUnlisted = !isKnown && !isReported && !(options.prune && (await isKnownToMembers(pool, name)))
  await pool.remove(name, isReported ? { ...options, force: true } : options)
  return { schema: SCHEMA, removed: true, ...(isUnlisted && { unlisted: true }) }
}
