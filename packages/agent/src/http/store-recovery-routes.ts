import type { FastifyInstance } from 'fastify'
import type { ReplicatedStore } from 'hearsay'
import type { AgentStores } from '../agent-stores.ts'
import type { AgentNode } from '../options.ts'
import { addUploadRoute, receiveBackup, rethrowRestoreError, sendBackup } from './backup-streams.ts'
import { sendLines } from './line-stream.ts'
import { RequestError } from './request-error.ts'
import { SCHEMA } from './responses.ts'
import { backupQuery, dataLossBody, quarantineBody, quarantineQuery, restoreQuery } from './store-bodies.ts'
import { type DataLossResponse, type QuarantineResponse, toEntryLines } from './store-responses.ts'
import { validate } from './validate.ts'

/**
 * Adds the routes for store backups and quarantined keys. A backup is always sent as an HTTP body, so clients cannot
 * name a file on the agent's disk.
 */
export function addStoreRecoveryRoutes(http: FastifyInstance, node: AgentNode, stores: AgentStores): void {
  http.get('/v1/hearsay/store/backup', { exposeHeadRoute: false }, (request, reply) => {
    const { store, force = false } = validate(backupQuery, request.query)
    return stores.useExisting(store, async (open) => {
      if (!force) await waitForSync(node, open)
      return sendBackup(reply, (write, signal) => open.backup(write, { force, signal }))
    })
  })
  addUploadRoute(http, '/v1/hearsay/store/restore', async (request, reply) => {
    const { store: name, key: keys, ...query } = validate(restoreQuery, request.query)
    return receiveBackup(reply, { folder: stores.uploadFolder, dryRun: query.dryRun }, (read, options) =>
      stores.use(name, async (store) => {
        if (query.dryRun !== true) await stores.assertMayWrite(store)
        return store.restore(read, { ...query, keys, ...options }).catch(rethrowRestoreError)
      }),
    )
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
