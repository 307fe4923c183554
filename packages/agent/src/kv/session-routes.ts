import { aclFilterHeader, hasRuleFor } from '../consul/acl.ts'
import { nodeNameOf } from '../consul/catalog-selection.ts'
import { parseGoDuration } from 'hearsay-common'
import { jsonBody, JsonFields } from '../consul/json-body.ts'
import { requireRest } from '../consul/query.ts'
import { ConsulError, type ConsulRequest, type ConsulResponse, type ConsulRoute } from '../consul/route.ts'
import { blockingRead } from './blocking-read.ts'
import { consulIndex } from './consul-index.ts'
import { type KvTarget, requireStrong } from './kv-target.ts'
import { bindingProblem } from './session-monitor.ts'
import type { Session, SessionSettings } from './sessions.ts'

const MIN_TTL_MS = 10_000
const MAX_TTL_MS = 86_400_000
const DEFAULT_LOCK_DELAY_MS = 15_000

/** `/v1/session`. */
export function sessionRoutes(target: KvTarget): ConsulRoute[] {
  const route = (method: 'GET' | 'PUT', path: string, handle: ConsulRoute['handle']): ConsulRoute => ({
    methods: [method],
    path: `/v1/session/${path}`,
    maxBodyBytes: 16_384, // every agent keeps a copy of each session
    isForwarded: true,
    handle,
  })
  return [
    route('PUT', 'create', (request) => create(target, request)),
    route('PUT', 'destroy/', (request) => destroy(target, request)),
    route('PUT', 'renew/', (request) => renew(target, request)),
    route('GET', 'info/', (request) => list(target, request, idOf(request))),
    route('GET', 'list', (request) => list(target, request, '')),
    route('GET', 'node/', (request) => list(target, request, '', requireRest(request, 'node name'))),
  ]
}

/** @throws ConsulError 500 if `id` is not a well-formed session id. Consul uses the same status. */
export function checkSessionId(id: string): void {
  if (/^[\da-f-]{36}$/i.test(id)) return // Consul ignores where the dashes are
  throw new ConsulError(500, 'failed session lookup: index error: UUID must be 36 characters')
}

function idOf(request: ConsulRequest): string {
  checkSessionId(requireRest(request, 'session'))
  return request.rest.toLowerCase()
}

async function create(target: KvTarget, request: ConsulRequest): Promise<ConsulResponse> {
  const given = readSettings(request.body.length === 0 ? new JsonFields({}) : jsonBody(request), target.agentName)
  const ttlMs = readTtl(given.ttl)
  request.permissions.require('session', given.node, 'write')
  const { sessions, monitor } = requireStrong(target, 'Sessions')
  const view = await target.catalog()
  const settings = { ...given, node: nodeNameOf(view, given.node) }
  request.permissions.require('session', settings.node, 'write')
  const problem = bindingProblem(view, settings, (resource, name) => request.permissions.allows(resource, name, 'read'))
  if (problem !== undefined) throw new ConsulError(500, problem)
  await monitor.announce()
  return { json: { ID: await sessions.create({ ...settings, graceMs: monitor.graceMs }, ttlMs) } }
}

function readSettings(body: JsonFields, agent: string): Omit<SessionSettings, 'graceMs'> {
  const node = body.string('Node') ?? agent
  const behavior = body.string('Behavior') || 'release'
  const checks = body.strings('Checks')
  const nodeChecks = body.strings('NodeChecks')
  const delay = body.raw('LockDelay')
  const isSeconds = typeof delay === 'number' && delay < 1000 // Consul's rule; larger numbers are nanoseconds
  const delayMs = isSeconds ? delay * 1000 : (body.duration('LockDelay') ?? DEFAULT_LOCK_DELAY_MS)
  if (node === '') throw new ConsulError(500, 'Must provide Node')
  if (behavior !== 'release' && behavior !== 'delete')
    throw new ConsulError(500, `Invalid Behavior setting '${behavior}'`)
  return {
    name: body.string('Name') ?? '',
    node,
    agent,
    behavior,
    lockDelayNs: Math.round(delayMs * 1e6),
    ttl: body.string('TTL') ?? '',
    checks: checks ?? [],
    nodeChecks: nodeChecks ?? (checks === undefined || checks.includes('serfHealth') ? ['serfHealth'] : []),
    serviceChecks: body.objects('ServiceChecks')?.map((check) => check.string('ID') ?? '') ?? [],
  }
}

function readTtl(text: string): number {
  const ms = text === '' ? 0 : parseGoDuration(text)
  if (ms === undefined) throw new ConsulError(500, `Session TTL '${text}' invalid: time: invalid duration ${text}`)
  if (ms === 0 || (ms >= MIN_TTL_MS && ms <= MAX_TTL_MS)) return ms
  throw new ConsulError(500, `Invalid Session TTL '${Math.round(ms * 1e6)}', must be between [10s=24h0m0s]`)
}

/**
 * Looks up a session, and verifies that the client may change it. A client with no write access to any session is
 * rejected before the lookup. This keeps it from learning which ids exist.
 */
async function findWritable(target: KvTarget, request: ConsulRequest): Promise<Session | undefined> {
  const id = idOf(request)
  requireAnyRule(target, request, 'write')
  const session = await requireStrong(target, 'Sessions').sessions.get(id)
  if (session !== undefined) request.permissions.require('session', session.node, 'write')
  return session
}

async function destroy(target: KvTarget, request: ConsulRequest): Promise<ConsulResponse> {
  const session = await findWritable(target, request)
  if (session !== undefined) await target.strong?.sessions.destroy(session)
  return { json: true }
}

async function renew(target: KvTarget, request: ConsulRequest): Promise<ConsulResponse> {
  const session = await findWritable(target, request)
  if (session !== undefined && (await target.strong?.sessions.renew(session))) return { json: [sessionJson(session)] }
  throw new ConsulError(404, `Session id '${request.rest}' not found`)
}

function list(target: KvTarget, request: ConsulRequest, prefix: string, node?: string): Promise<ConsulResponse> {
  requireAnyRule(target, request, 'read')
  const { sessions } = requireStrong(target, 'Sessions')
  return blockingRead(target.blocking, request, [sessions, { prefix }], (entries) => {
    const selected = entries.filter(
      (session) => node === undefined || session.node.toLowerCase() === node.toLowerCase(),
    )
    const visible = selected.filter((session) => request.permissions.allows('session', session.node, 'read'))
    return { headers: aclFilterHeader(visible.length < selected.length), json: visible.map(sessionJson) }
  })
}

function requireAnyRule({ agentName }: KvTarget, { permissions }: ConsulRequest, access: 'read' | 'write'): void {
  if (!hasRuleFor(permissions, 'session')) permissions.require('session', agentName, access)
}

function sessionJson(session: Session): object {
  return {
    ID: session.id,
    Name: session.name,
    Node: session.node,
    LockDelay: session.lockDelayNs,
    Behavior: session.behavior,
    TTL: session.ttl,
    ...(session.checks.length === 0 ? {} : { Checks: session.checks }),
    NodeChecks: session.nodeChecks,
    ServiceChecks: session.serviceChecks.length === 0 ? null : session.serviceChecks.map((ID) => ({ ID })),
    CreateIndex: consulIndex(session.index),
    ModifyIndex: consulIndex(session.index),
  }
}
