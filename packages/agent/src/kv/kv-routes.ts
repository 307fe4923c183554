import { aclFilterHeader } from '../consul/acl.ts'
import { isConsistentRead, requireRest, uint64Param } from '../consul/query.ts'
import { CachedJson, SANDBOX_HEADERS } from '../consul/response-body.ts'
import { ConsulError, type ConsulRequest, type ConsulResponse, type ConsulRoute } from '../consul/route.ts'
import { blockingRead } from './blocking-read.ts'
import { consulIndex, FENCING_HEADER } from './consul-index.ts'
import { entryJson, entryText, keyProblem, type KvEntry } from './entry.ts'
import { type KvTarget, requireStrong } from './kv-target.ts'
import type { KvOperation } from './operations.ts'
import { checkSessionId } from './session-routes.ts'

/** `/v1/kv`. */
export function kvRoutes(target: KvTarget): ConsulRoute[] {
  const route = { path: '/v1/kv/', isForwarded: true }
  return [
    { ...route, methods: ['GET'], handle: (request) => get(target, request) },
    { ...route, methods: ['PUT'], handle: (request) => put(target, request) },
    { ...route, methods: ['DELETE'], handle: (request) => remove(target, request) },
  ]
}

function get(target: KvTarget, request: ConsulRequest): Promise<ConsulResponse> {
  const { query, permissions, rest } = request
  const isTree = query.has('keys') || query.has('recurse')
  const range = isTree ? { prefix: rest } : { key: requireRest(request, 'key name') }
  // A prefix below which the token can read nothing gets an error: an empty list would reveal whether keys exist there.
  if (!isTree || !permissions.rules.some((rule) => rule.startsWith(`kv:${rest}`)))
    permissions.require('kv', rest, 'read')
  if (isTree && query.has('changed-since')) return getChanges(target, request)
  if (isConsistentRead(request) && target.strong === undefined) {
    if (target.ignoresConsistent)
      query.delete('consistent') // the response then says that it is stale
    else
      requireStrong(target, 'Consistent reads', '. If stale values are acceptable, use --kv-ignore-consistent instead')
  }
  const read = query.has('keys') ? target.strong?.kv.readKeys : undefined
  return blockingRead(target.blocking, request, [target.strong?.kv ?? target.gossip, range, read], (entries) => {
    const mayReadAll = permissions.allows('kv', rest, 'read') // rules are prefixes
    const visible = mayReadAll ? entries : entries.filter(({ key }) => permissions.allows('kv', key, 'read'))
    const headers = aclFilterHeader(visible.length < entries.length)
    const [first] = visible
    if (query.has('keys') && (first !== undefined || rest === '')) return { headers, json: listKeys(request, visible) }
    if (first === undefined) return { headers, status: 404 }
    if (query.has('raw') && !isTree) return { headers: SANDBOX_HEADERS, body: first.value }
    const isRenumbered = !isTree && consulIndex(first.modifyIndex) !== first.modifyIndex
    const fencing = isRenumbered && { [FENCING_HEADER]: String(first.modifyIndex) }
    return { headers: { ...headers, ...fencing }, json: bodyOf(visible) }
  })
}

/** The response bodies of the listings that are in use. Requests that got the same array share one body. */
const bodies = new WeakMap<readonly KvEntry[], CachedJson>()

function bodyOf(entries: readonly KvEntry[]): CachedJson {
  const render = (): CachedJson => CachedJson.ofItems(entries.map((entry) => entry.text ?? entryText(entry)))
  const isCheap = entries.length === 1 && (entries[0]?.text?.length ?? entries[0]?.value.length ?? 0) < 4096
  return isCheap ? render() : bodies.getOrInsertComputed(entries, render)
}

/** Answers `?changed-since`, with which `hearsay kv export` brings values from several reads to one revision. */
async function getChanges(target: KvTarget, request: ConsulRequest): Promise<ConsulResponse> {
  const { kv } = requireStrong(target, 'Reads of changes')
  const { revision, changed } = await kv.readChanges(request.rest, Number(numberParam(request, 'changed-since')))
  const visible = [...changed].filter(([key]) => request.permissions.allows('kv', key, 'read'))
  return {
    json: {
      Revision: String(revision),
      Written: visible.flatMap(([, entry]) => (entry === undefined ? [] : entryJson(entry))),
      Deleted: visible.flatMap(([key, entry]) => (entry === undefined ? key : [])),
    },
  }
}

function listKeys({ query, rest }: ConsulRequest, entries: readonly KvEntry[]): string[] {
  const separator = query.get('separator') ?? query.get('seperator') ?? '' // Consul accepts both spellings
  const shorten = ({ key }: KvEntry): string => {
    const at = separator === '' ? -1 : key.indexOf(separator, rest.length)
    return at < 0 ? key : key.slice(0, at + separator.length)
  }
  return [...new Set(entries.map(shorten))]
}

async function put(target: KvTarget, request: ConsulRequest): Promise<ConsulResponse> {
  const { query, body: value } = request
  const key = requireRest(request, 'key name')
  rejectConflicts(request, ['cas', 'acquire', 'release'])
  const flags = numberParam(request, 'flags') ?? 0n
  const index = numberParam(request, 'cas')
  request.permissions.require('kv', key, 'write')
  const problem = keyProblem(key)
  if (problem !== undefined) throw new ConsulError(400, `Invalid key: ${problem}`)
  const session = query.get('acquire') ?? query.get('release')
  if (session !== null) {
    requireStrong(target, 'Locks')
    if (query.has('acquire') && session !== '') checkSessionId(session)
    return apply(target, { verb: query.has('acquire') ? 'lock' : 'unlock', key, value, flags, session })
  }
  if (index !== undefined) return apply(target, { verb: 'cas', key, value, flags, index })
  if (target.strong !== undefined) return apply(target, { verb: 'set', key, value, flags })
  await target.gossip.put(key, value, flags)
  return { json: true }
}

async function remove(target: KvTarget, request: ConsulRequest): Promise<ConsulResponse> {
  rejectConflicts(request, ['recurse', 'cas'])
  const isTree = request.query.has('recurse')
  const key = isTree ? request.rest : requireRest(request, 'key name')
  const index = numberParam(request, 'cas')
  request.permissions.require('kv', key, 'write') // rules are prefixes, so this covers a whole tree
  if (index !== undefined) return apply(target, { verb: 'delete-cas', key, index })
  if (target.strong !== undefined) return apply(target, { verb: isTree ? 'delete-tree' : 'delete', key })
  await target.gossip.delete(isTree ? { prefix: key } : { key })
  return { json: true }
}

/** Applies one KV operation. Returns `false` if its condition fails, and throws if its session does not exist. */
async function apply(target: KvTarget, operation: KvOperation): Promise<ConsulResponse> {
  const [error] = (await requireStrong(target, 'Check-and-set operations').kv.transact([operation])).errors
  if (error !== undefined && /^(?:invalid|missing) session/.test(error.what)) throw new ConsulError(500, error.what)
  return { json: error === undefined }
}

/**
 * Reads a numeric parameter. An empty value is an error, because ignoring `?cas=` would make a conditional write
 * unconditional.
 */
function numberParam(request: ConsulRequest, name: string): bigint | undefined {
  const message = `Invalid ${name}: it must be a whole number from 0 to 18446744073709551615`
  if (request.query.get(name) === '') throw new ConsulError(400, message)
  return uint64Param(request, name, message)
}

function rejectConflicts({ query }: ConsulRequest, names: readonly string[]): void {
  const present = names.filter((name) => query.has(name)).sort()
  if (present.length < 2) return
  const flags = new URLSearchParams(present.map((name): [string, string] => [name, query.get(name) ?? '']))
  throw new ConsulError(400, `Conflicting flags: ${flags.toString()}`)
}
