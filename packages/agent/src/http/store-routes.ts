import type { FastifyInstance, FastifyReply } from 'fastify'
import type { HearsayNode } from '../../../hearsay/src/node/hearsay-node.ts'
import type { ReplicatedStore } from '../../../hearsay/src/node/stores/replicated-store.ts'
import type { StoredWrite } from '../../../hearsay/src/node/stores/store-api.ts'
import type { AgentStores } from '../agent-stores.ts'
import { checked, payloadOf } from './bodies.ts'
import { LineStream } from './line-stream.ts'
import { RequestError } from './request-error.ts'
import { SCHEMA } from './shapes.ts'
import { compareBody, entriesQuery, keyQuery, setBody, VALUE_BODY_BYTES, watchQuery } from './store-bodies.ts'
import {
  type DifferenceAnswer,
  type StoredEntryLine,
  type StoresAnswer,
  toChangeLine,
  toDifferenceAnswer,
  toStoreAnswer,
  toStoredLine,
  type WrittenAnswer,
} from './store-shapes.ts'

/** Replicated stores: reading, writing, watching, comparing. */
export function addStoreRoutes(http: FastifyInstance, node: HearsayNode, stores: AgentStores): void {
  http.get(
    '/v1/hearsay/stores',
    (): StoresAnswer => ({ schema: SCHEMA, usual: stores.usual, stores: node.stores().map(toStoreAnswer) }),
  )
  addKeyRoutes(http, stores)
  http.get('/v1/hearsay/store/entries', (request, reply) => {
    const { store, prefix } = checked(entriesQuery, request.query)
    return stores.get(store).then((open) => sendEntries(open, prefix, reply))
  })
  http.get('/v1/hearsay/store/watch', (request, reply) => {
    const { store, prefix, since } = checked(watchQuery, request.query)
    return stores.get(store).then((open) => sendChanges(open, prefix, since, reply))
  })
  http.post('/v1/hearsay/store/compare', (request): Promise<DifferenceAnswer> => {
    const { store, with: member } = checked(compareBody, request.body)
    return stores
      .get(store)
      .then((open) => open.compare(member))
      .then(toDifferenceAnswer)
  })
}

function addKeyRoutes(http: FastifyInstance, stores: AgentStores): void {
  http.get('/v1/hearsay/store', (request): Promise<StoredEntryLine> => {
    const { store, key } = checked(keyQuery, request.query)
    return stores.get(store).then((open) => read(open, key))
  })
  http.put('/v1/hearsay/store', { bodyLimit: VALUE_BODY_BYTES }, (request): Promise<WrittenAnswer> => {
    const { store, key, ttlMs, ...payload } = checked(setBody, request.body)
    const write = { key, value: payloadOf(payload), ...(ttlMs === undefined ? {} : { ttlMs }) }
    return stores.get(store).then((open) => written(open, write))
  })
  http.delete('/v1/hearsay/store', (request): Promise<WrittenAnswer> => {
    const { store, key } = checked(keyQuery, request.query)
    return stores.get(store).then((open) => written(open, { key, value: undefined }))
  })
}

function read(store: ReplicatedStore, key: string): StoredEntryLine {
  const entry = store.get(key)
  if (entry !== undefined) return { schema: SCHEMA, ...toStoredLine(key, entry) }
  throw new RequestError(404, 'ERR_NO_SUCH_KEY', `store "${store.name}" has no key "${key}" here`)
}

async function written(store: ReplicatedStore, write: StoredWrite): Promise<WrittenAnswer> {
  await store.batch([write])
  return { schema: SCHEMA, version: store.version }
}

/** A slow reader is sent what is there when its turn comes. */
async function sendEntries(store: ReplicatedStore, prefix: string, reply: FastifyReply): Promise<FastifyReply> {
  const lines = new LineStream(reply)
  for (const [key, entry] of store.entries(prefix)) {
    if (lines.gone.aborted) break
    await lines.write(toStoredLine(key, entry))
  }
  lines.end()
  return reply
}

async function sendChanges(
  store: ReplicatedStore,
  prefix: string,
  since: number | undefined,
  reply: FastifyReply,
): Promise<FastifyReply> {
  const lines = new LineStream(reply)
  const changes = store.watch(prefix, { signal: lines.gone, ...(since === undefined ? {} : { since }) })
  for await (const change of changes) await lines.write(toChangeLine(change))
  lines.end()
  return reply
}
