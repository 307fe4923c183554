import { once } from 'node:events'
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify'
import type { BackupProgress, ReplicatedStore, RestoreChange } from 'hearsay'
import type { AgentStores } from '../agent-stores.ts'
import type { AgentNode } from '../options.ts'
import { LineStream, sendLines } from './line-stream.ts'
import { RequestError } from './request-error.ts'
import { SCHEMA } from './responses.ts'
import { backupQuery, dataLossBody, quarantineBody, quarantineQuery, restoreQuery } from './store-bodies.ts'
import { type DataLossResponse, type QuarantineResponse, type RestoreLine, toEntryLines } from './store-responses.ts'
import { withUpload } from './upload.ts'
import { validate } from './validate.ts'

const BACKUP_TYPE = 'application/octet-stream'

/**
 * Adds the routes for store backups and quarantined keys. A backup is always sent as an HTTP body, so clients cannot
 * name a file on the agent's disk.
 */
export function addStoreRecoveryRoutes(http: FastifyInstance, node: AgentNode, stores: AgentStores): void {
  http.get('/v1/hearsay/store/backup', { exposeHeadRoute: false }, (request, reply) => {
    const { store, force = false } = validate(backupQuery, request.query)
    return stores.useExisting(store, async (open) => {
      if (!force) await waitForSync(node, open)
      return sendBackup(open, force, reply)
    })
  })
  void http.register((scope, _options, done) => {
    scope.removeAllContentTypeParsers()
    scope.addContentTypeParser(BACKUP_TYPE, (_request, _body, parsed) => parsed(null))
    scope.post('/v1/hearsay/store/restore', (request, reply) => restore(stores, request, reply))
    done()
  })
  http.post('/v1/hearsay/store/accept-data-loss', (request): Promise<DataLossResponse> => {
    const { store = stores.defaultName } = validate(dataLossBody, request.body)
    const info = node.stores().find(({ name }) => name === store) // the agent's internal stores can be incomplete too
    if (info === undefined) throw new RequestError(404, 'ERR_NOT_FOUND', `store "${store}" is not open on the agent`)
    return node.acceptDataLoss(store).then(() => ({ schema: SCHEMA, keys: info.size }))
  })
  http.get('/v1/hearsay/store/quarantine', (request, reply) => {
    const { store, prefix, key: keys } = validate(quarantineQuery, request.query)
    if (prefix !== undefined && keys !== undefined)
      throw new RequestError(400, 'ERR_BAD_REQUEST', 'pass either "prefix" or "key", not both')
    return stores.useExisting(store, ({ quarantine }) =>
      sendLines(toEntryLines(quarantine.entries({ prefix, keys })), reply),
    )
  })
  for (const action of ['restore', 'discard'] as const)
    http.post(`/v1/hearsay/store/quarantine/${action}`, (request): Promise<QuarantineResponse> => {
      const { store, ...selection } = validate(quarantineBody, request.body)
      return stores.useExisting(store, async ({ quarantine }) => {
        const keys = await quarantine[action](selection)
        return { schema: SCHEMA, keys, remaining: quarantine.size }
      })
    })
}

/** Aborts when the connection closes. */
function closeSignal({ raw }: FastifyReply): AbortSignal {
  const closed = new AbortController()
  if (raw.destroyed) closed.abort()
  raw.once('close', () => closed.abort())
  return closed.signal
}

/**
 * Streams a backup. If it fails before the first chunk, the client gets an error status. A later failure truncates the
 * response.
 */
async function sendBackup(store: ReplicatedStore, force: boolean, reply: FastifyReply): Promise<FastifyReply> {
  const signal = closeSignal(reply)
  const { raw } = reply
  const write = (chunk: Uint8Array): unknown => {
    if (!raw.headersSent)
      reply.hijack().raw.writeHead(200, { 'content-type': BACKUP_TYPE, 'cache-control': 'no-store' })
    return raw.write(chunk) || once(raw, 'drain', { signal })
  }
  try {
    await store.backup(write, { force, signal })
    raw.end()
  } catch (error) {
    if (!raw.headersSent) throw error
    raw.destroy()
  }
  return reply
}

/** How long a backup waits for a replica's first sync, in milliseconds. */
const SYNC_TIMEOUT_MS = 30_000

/**
 * Waits for the store's first sync, if it is in progress. The store cannot be backed up until that sync has finished.
 */
async function waitForSync(node: AgentNode, store: ReplicatedStore): Promise<void> {
  const hasPeers = node.stores().some(({ name, peers }) => name === store.name && peers.length > 0)
  if (hasPeers && store.syncedAt === undefined)
    await store.ready({ signal: AbortSignal.timeout(SYNC_TIMEOUT_MS) }).catch(() => {})
}

/**
 * Restores a backup. The backup is verified before the response starts, so that the HTTP status can still report an
 * invalid backup.
 */
async function restore(stores: AgentStores, request: FastifyRequest, reply: FastifyReply): Promise<FastifyReply> {
  const { store: name, key: keys, ...query } = validate(restoreQuery, request.query)
  const signal = closeSignal(reply)
  const response: { lines?: LineStream } = {}
  const send = async (line: RestoreLine): Promise<void> => {
    response.lines ??= new LineStream(reply)
    if (line.type !== 'progress' || !response.lines.isFull) await response.lines.write(line)
  }
  const onChange = query.dryRun === true ? (change: RestoreChange) => send({ type: 'change', ...change }) : undefined
  const onProgress = ({ phase, records, totalRecords }: BackupProgress): void => {
    if (phase === 'restore') void send({ type: 'progress', records, totalRecords })
  }
  try {
    const options = { ...query, keys, signal, onProgress, onChange }
    const result = await withUpload(request.raw, stores.uploadFolder, (read) =>
      stores.use(name, async (store) => {
        if (query.dryRun !== true) await stores.assertMayWrite(store)
        return store.restore(read, options).catch(rethrowRestoreError)
      }),
    )
    void send({ type: 'done', ...result })
  } catch (error) {
    if (response.lines === undefined) throw error
    const { code = 'ERR_INTERNAL', message } = error as NodeJS.ErrnoException
    void send({ type: 'error', code, message })
  }
  response.lines?.end()
  return reply
}

/**
 * Rethrows an error from a restore. `ERR_CORRUPT` becomes a "bad request" error, because here it means that the client
 * uploaded a corrupt backup.
 */
function rethrowRestoreError(error: unknown): never {
  const { code, message } = error as NodeJS.ErrnoException
  throw code === 'ERR_CORRUPT' ? new RequestError(400, 'ERR_BAD_BACKUP', message) : error
}
