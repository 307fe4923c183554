import type { FastifyInstance } from 'fastify'
import type { NodeEvent } from '../../../hearsay/src/node/api.ts'
import type { HearsayNode } from '../../../hearsay/src/node/hearsay-node.ts'
import type { AgentStores } from '../agent-stores.ts'
import { addAlertmanagerRoutes } from './alertmanager-routes.ts'
import { checked, eventBody, eventsQuery, joinBody, payloadOf, removeBody, tagChangesBody, tagsBody } from './bodies.ts'
import { addControlRoutes, type ControlTarget } from './control-routes.ts'
import { addCoordinateRoutes } from './coordinate-routes.ts'
import { sendEvents } from './event-lines.ts'
import { addKeyRoutes } from './key-routes.ts'
import type { MonitorTarget } from './monitor-routes.ts'
import { addDiagnosisRoutes } from './diagnosis-routes.ts'
import { RequestError } from './request-error.ts'
import {
  type EventAnswer,
  type InfoAnswer,
  type JoinAnswer,
  type LeaveAnswer,
  type MembersAnswer,
  type RemoveAnswer,
  SCHEMA,
  type StatsAnswer,
  type TagsAnswer,
} from './shapes.ts'
import { addQueryRoutes } from './query-routes.ts'
import type { StatusAnswer } from './status-shape.ts'
import { addStoreRoutes } from './store-routes.ts'
import { addTopicRoutes } from './topic-routes.ts'

/** What the routes need of their agent. */
export interface RouteTarget extends MonitorTarget, ControlTarget {
  readonly node: HearsayNode
  readonly stores: AgentStores
  info(): InfoAnswer
  status(): StatusAnswer
  /** The agent's settings without its secrets. */
  settings(): Readonly<Record<string, unknown>>
  /** Leaves the cluster, then ends the agent. Resolves when the leave was told. */
  leave(): Promise<void>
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
  'conflict',
  'plane',
  'partition',
  'linkCut',
  'healing',
  'healed',
  'health',
  'selfRefute',
  'warning',
]

/** hearsay's own interface, below /v1/hearsay. */
export function addNodeRoutes(http: FastifyInstance, agent: RouteTarget): void {
  addReadRoutes(http, agent)
  addWriteRoutes(http, agent)
  addTagRoutes(http, agent)
  addQueryRoutes(http, agent.node)
  addDiagnosisRoutes(http, agent)
  addTopicRoutes(http, agent.node)
  addKeyRoutes(http, agent.node)
  addCoordinateRoutes(http, agent.node)
  addStoreRoutes(http, agent.node, agent.stores)
  addAlertmanagerRoutes(http, agent.node)
  addControlRoutes(http, agent)
}

function addReadRoutes(http: FastifyInstance, agent: RouteTarget): void {
  const { node } = agent
  http.get('/v1/hearsay/members', (): MembersAnswer => ({ schema: SCHEMA, members: node.members() }))
  http.get('/v1/hearsay/stats', (): StatsAnswer => ({ schema: SCHEMA, ...node.stats() }))
  http.get('/v1/hearsay/info', (): InfoAnswer => agent.info())
  http.get('/v1/hearsay/status', (): StatusAnswer => agent.status())
  http.get('/v1/hearsay/events', (request, reply) => {
    const { types } = checked(eventsQuery, request.query)
    return sendEvents(node, reply, types === undefined ? undefined : parseTypes(types))
  })
}

function addWriteRoutes(http: FastifyInstance, agent: RouteTarget): void {
  const { node } = agent
  http.post('/v1/hearsay/join', (request): Promise<JoinAnswer> => {
    const { addresses, replay = false } = checked(joinBody, request.body)
    return node.join(addresses, { replay }).then((result) => ({ schema: SCHEMA, ...result }))
  })
  http.post('/v1/hearsay/event', (request): EventAnswer => {
    const { name, coalesce = false, ...payload } = checked(eventBody, request.body)
    return { schema: SCHEMA, ...node.sendEvent(name, payloadOf(payload), { coalesce }) }
  })
  http.post('/v1/hearsay/remove', (request): Promise<RemoveAnswer> => {
    const { name, ...options } = checked(removeBody, request.body)
    return node.remove(name, options).then(() => ({ schema: SCHEMA, removed: true }))
  })
  http.post('/v1/hearsay/leave', (): Promise<LeaveAnswer> => agent.leave().then(() => ({ schema: SCHEMA, left: true })))
}

function addTagRoutes(http: FastifyInstance, { node }: RouteTarget): void {
  const answer = (): TagsAnswer => ({ schema: SCHEMA, tags: node.tags })
  http.get('/v1/hearsay/tags', answer)
  http.put('/v1/hearsay/tags', (request) => {
    node.setTags(checked(tagsBody, request.body).tags)
    return answer()
  })
  http.patch('/v1/hearsay/tags', (request) => {
    const { set, delete: unwanted } = checked(tagChangesBody, request.body)
    const kept = Object.entries(node.tags).filter(([key]) => !unwanted.includes(key))
    node.setTags({ ...Object.fromEntries(kept), ...set })
    return answer()
  })
}

function parseTypes(text: string): NodeEvent['type'][] {
  return text.split(',').map((name) => {
    const type = EVENT_TYPES.find((known) => known === name)
    if (type !== undefined) return type
    throw new RequestError(400, 'ERR_BAD_REQUEST', `types: "${name}" is not one of ${EVENT_TYPES.join(', ')}`)
  })
}
