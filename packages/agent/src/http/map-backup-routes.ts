import type { FastifyInstance } from 'fastify'
import { backUpMap, restoreMap } from 'hearsay/unstable/admin'
import type { AgentNode } from '../options.ts'
import { addUploadRoute, receiveBackup, rethrowRestoreError, sendBackup } from './backup-streams.ts'
import { mapBackupQuery, mapRestoreQuery } from './store-bodies.ts'
import { validate } from './validate.ts'

/** Adds the routes that back up and restore a sharded map. The agent holds no map, so it asks the owners. */
export function addMapBackupRoutes(http: FastifyInstance, node: AgentNode, uploadFolder: () => string): void {
  http.get('/v1/hearsay/map/backup', { exposeHeadRoute: false }, (request, reply) => {
    const { name, force } = validate(mapBackupQuery, request.query)
    return sendBackup(reply, (write, signal) => backUpMap(node, name, write, { force, signal }))
  })
  addUploadRoute(http, '/v1/hearsay/map/restore', async (request, reply) => {
    const { name, key: keys, ...query } = validate(mapRestoreQuery, request.query)
    return receiveBackup(reply, { folder: uploadFolder(), dryRun: query.dryRun }, async (read, options) => {
      const result = await restoreMap(node, name, read, { ...query, keys, ...options }).catch(rethrowRestoreError)
      return { ...result, quarantined: 0 }
    })
  })
}
