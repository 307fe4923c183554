import type { FastifyInstance, FastifyReply } from 'fastify'
import type { ReplicatedStore, StoredWrite } from 'hearsay'
import type { WriteAckOptions } from 'hearsay/unstable/admin'
import type { AgentStores } from '../agent-stores.ts'
import { encodeText } from '../encode-text.ts'
import { decodePayload } from './bodies.ts'
import { LineStream, sendLines } from './line-stream.ts'
import { RequestError } from './request-error.ts'
import { SCHEMA } from './responses.ts'
import {
  compareBody,
  deleteQuery,
  entriesQuery,
  keyQuery,
  setBody,
  VALUE_BODY_BYTES,
  watchQuery,
} from './store-bodies.ts'
import {
  type DifferenceResponse,
  type EntryResponse,
  type StoresResponse,
  toChangeLine,
  toDifferenceResponse,
  toStoreLine,
  toEntryLine,
  toEntryLines,
  type WriteResponse,
} from './store-responses.ts'
import { validate } from './validate.ts'
import type { AgentNode } from '../options.ts'

/** Adds the routes for reading, writing, watching and comparing replicated stores. */
export function addStoreRoutes(http: FastifyInstance, node: AgentNode, stores: AgentStores): void {
  http.get(
    '/v1/hearsay/stores',
    (): StoresResponse => ({
      schema: SCHEMA,
      defaultStore: stores.defaultName,
      stores: node.stores().map(toStoreLine),
    }),
  )
  addKeyRoutes(http, stores)
  http.get('/v1/hearsay/store/entries', (request, reply) => {
    const { store, prefix } = validate(entriesQuery, request.query)
    return stores.useExistingOrDefault(store, async (open) => {
      await stores.synced(open)
      return sendLines(toEntryLines(open.entries(prefix)), reply)
    })
  })
  http.get('/v1/hearsay/store/watch', (request, reply) => {
    const { store, prefix, since } = validate(watchQuery, request.query)
    return stores.use(store, (open) => sendChanges(open, prefix, since, reply))
  })
  http.post('/v1/hearsay/store/compare', (request): Promise<DifferenceResponse> => {
    const { store, with: member } = validate(compareBody, request.body)
    return stores
      .useExistingOrDefault(store, (open) => open.compare(member).catch(rethrowCompareError))
      .then(toDifferenceResponse)
  })
}

/** Rethrows an error from a store comparison. An error about an unknown member becomes HTTP 404. */
function rethrowCompareError(error: unknown): never {
  const { code, message } = error as NodeJS.ErrnoException
  throw code === 'ERR_BAD_OPTION' ? new RequestError(404, 'ERR_NO_SUCH_MEMBER', message) : error
}

function addKeyRoutes(http: FastifyInstance, stores: AgentStores): void {
  http.get('/v1/hearsay/store', (request): Promise<EntryResponse> => {
    const { store, key } = validate(keyQuery, request.query)
    return stores.useExistingOrDefault(store, (open) => read(stores, open, key))
  })
  http.put('/v1/hearsay/store', { bodyLimit: VALUE_BODY_BYTES }, (request): Promise<WriteResponse> => {
    const { store, key, codec, ttlMs, replicas, timeoutMs, ...payload } = validate(setBody, request.body)
    const write = { key, value: encodeText(codec, decodePayload(payload)), ...(ttlMs === undefined ? {} : { ttlMs }) }
    return stores.use(store, (open) => applyWrite(stores, open, write, { replicas, timeoutMs }))
  })
  http.delete('/v1/hearsay/store', (request): Promise<WriteResponse> => {
    const { store, key, ...ack } = validate(deleteQuery, request.query)
    return stores.useExistingOrDefault(store, (open) => applyWrite(stores, open, { key, value: undefined }, ack))
  })
}

async function read(stores: AgentStores, store: ReplicatedStore, key: string): Promise<EntryResponse> {
  if (store.get(key) === undefined) await stores.synced(store)
  const entry = store.get(key)
  if (entry !== undefined) return { schema: SCHEMA, ...toEntryLine(key, entry) }
  throw new RequestError(404, 'ERR_NO_SUCH_KEY', `key "${key}" not found in store "${store.name}"`)
}

async function applyWrite(
  stores: AgentStores,
  store: ReplicatedStore,
  write: StoredWrite,
  ack: WriteAckOptions,
): Promise<WriteResponse> {
  await stores.assertMayWrite(store)
  await store.batch([write], ack)
  return { schema: SCHEMA, version: store.version }
}

async function sendChanges(
  store: ReplicatedStore,
  prefix: string,
  since: number | undefined,
  reply: FastifyReply,
): Promise<FastifyReply> {
  const lines = new LineStream(reply)
  const changes = store.watch(prefix, { signal: lines.closed, ...(since === undefined ? {} : { since }) })
  for await (const change of changes) await lines.write(toChangeLine(change))
  lines.end()
  return reply
}
