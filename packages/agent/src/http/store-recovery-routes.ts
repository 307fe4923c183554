import { once } from 'node:events'
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify'
import type { BackupProgress, HearsayNode, ReplicatedStore } from 'hearsay'
import type { AgentStores } from '../agent-stores.ts'
import { LineStream, sendLines } from './line-stream.ts'
import { RequestError } from './request-error.ts'
import { SCHEMA } from './responses.ts'
import { backupQuery, entriesQuery, restoreQuery } from './store-bodies.ts'
import { type QuarantineResponse, type RestoreLine, toEntryLines } from './store-responses.ts'
import { withUpload } from './upload.ts'
import { validate } from './validate.ts'

const BACKUP_TYPE = 'application/octet-stream'

/** Adds the routes for backups and the quarantine. A backup is always a request or response body, and never a path. */
export function addStoreRecoveryRoutes(http: FastifyInstance, node: HearsayNode, stores: AgentStores): void {
  /** A mistyped name must not open an empty store, which would look like an empty backup or quarantine. */
  const openStore = (name = stores.defaultName): Promise<ReplicatedStore> => {
    if (stores.has(name)) return stores.get(name)
    throw new RequestError(404, 'ERR_NO_SUCH_STORE', `store "${name}" is not open on the agent`)
  }
  http.get('/v1/hearsay/store/backup', { exposeHeadRoute: false }, (request, reply) =>
    openStore(validate(backupQuery, request.query).store).then((store) => sendBackup(node, store, reply)),
  )
  void http.register((scope, _options, done) => {
    scope.removeAllContentTypeParsers()
    scope.addContentTypeParser(BACKUP_TYPE, (_request, _body, parsed) => parsed(null))
    scope.post('/v1/hearsay/store/restore', (request, reply) => restore(stores, request, reply))
    done()
  })
  http.get('/v1/hearsay/store/quarantine', (request, reply) => {
    const { store, prefix } = validate(entriesQuery, request.query)
    return openStore(store).then(({ quarantine }) => sendLines(toEntryLines(quarantine.entries(prefix)), reply))
  })
  for (const action of ['restore', 'discard'] as const)
    http.post(`/v1/hearsay/store/quarantine/${action}`, (request): Promise<QuarantineResponse> => {
      const { store, prefix } = validate(entriesQuery, request.body)
      return openStore(store).then(async ({ quarantine }) => {
        const keys = await quarantine[action](prefix)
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

/** After a failure, the response lacks its end and the backup its trailer. */
async function sendBackup(node: HearsayNode, store: ReplicatedStore, reply: FastifyReply): Promise<FastifyReply> {
  const hasPeers = node.stores().some(({ name, peers }) => name === store.name && peers.length > 0)
  if (hasPeers && store.syncedAt === undefined) await waitForSync(store)
  const signal = closeSignal(reply)
  const { raw } = reply.hijack()
  raw.writeHead(200, { 'content-type': BACKUP_TYPE, 'cache-control': 'no-store' })
  try {
    await store.backup((chunk) => raw.write(chunk) || once(raw, 'drain', { signal }), { signal })
    raw.end()
  } catch {
    raw.destroy()
  }
  return reply
}

/** How long a backup waits for a replica's first sync, in milliseconds. */
const SYNC_TIMEOUT_MS = 30_000

async function waitForSync(store: ReplicatedStore): Promise<void> {
  const signal = AbortSignal.timeout(SYNC_TIMEOUT_MS)
  await store.ready({ signal }).catch((error: unknown) => {
    if (!signal.aborted) throw error
    const problem = `store "${store.name}" is still catching up with its peers, so the backup could be incomplete`
    throw new RequestError(504, 'ERR_UNAVAILABLE', `${problem}: try again later, or use another agent`)
  })
}

/** The response starts when the backup has been verified, so that a bad one gets an error status. */
async function restore(stores: AgentStores, request: FastifyRequest, reply: FastifyReply): Promise<FastifyReply> {
  const { store: name, ...options } = validate(restoreQuery, request.query)
  const signal = closeSignal(reply)
  const response: { lines?: LineStream } = {}
  const send = (line: RestoreLine): void => {
    response.lines ??= new LineStream(reply)
    if (line.type !== 'progress' || !response.lines.isFull) void response.lines.write(line)
  }
  const onProgress = ({ phase, records, totalRecords }: BackupProgress): void => {
    if (phase === 'restore') send({ type: 'progress', records, totalRecords })
  }
  try {
    const result = await withUpload(request.raw, stores.uploadFolder, async (read) =>
      (await stores.get(name)).restore(read, { ...options, signal, onProgress }).catch(rethrowRestoreError),
    )
    send({ type: 'done', ...result })
  } catch (error) {
    if (response.lines === undefined) throw error
    const { code = 'ERR_INTERNAL', message } = error as NodeJS.ErrnoException
    send({ type: 'error', code, message })
  }
  response.lines?.end()
  return reply
}

/** Elsewhere, `ERR_CORRUPT` is a fault of the agent's disk. Here it is one of the request. */
function rethrowRestoreError(error: unknown): never {
  const { code, message } = error as NodeJS.ErrnoException
  throw code === 'ERR_CORRUPT' ? new RequestError(400, 'ERR_BAD_BACKUP', message) : error
}
