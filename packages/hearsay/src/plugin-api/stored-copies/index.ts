import type { PeerId } from '../../core/env.ts'
import { readProtocols, readTrailer } from '../../node/metadata.ts'
import type { Plugin } from '../../node/plugin.ts'
import type { Context } from '../context.ts'
import { CopyClient } from './client.ts'
import { type CollectingReplica, CopyCollector } from './collector.ts'
import { COPIES_TAGS, DIRECTORY_PROTOCOL } from './protocol.ts'
import { servedCopies } from './serving.ts'

export { type CopyCollector, type CopyMerge, UnreadableCopyError } from './collector.ts'
export type { Page, Row } from './protocol.ts'
export { hashRows, readRows } from './rows.ts'

/** The copies of stores and CRDTs in the members' data directories. */
export interface StoredCopies {
  /** Returns the collector of a replica that has just been opened. Close it with the replica. */
  collectFor(context: Context, replica: CollectingReplica): CopyCollector
}

/** Lets a replica get what other members have stored under its name, whether or not they have the name open. */
export const storedCopies: Plugin<StoredCopies> = {
  name: 'stored-copies',
  isInternal: true,
  setup(context) {
    const { host, settings, membership } = context
    const { mounted, send, collectors, directory } = context.use(servedCopies)
    const onClosed = (collector: CopyCollector): void => {
      const { folder } = collector.replica
      if (collectors.get(folder) === collector) collectors.delete(folder)
    }
    const client = new CopyClient(host, send)
    const servers = new Set<PeerId>(settings.dataDir === undefined ? [] : [membership.self])
    const owner = { client, servers, directory, onClosed }

    mounted.on('received', ({ from, message }) => {
      if (message.tag !== COPIES_TAGS.list && message.tag !== COPIES_TAGS.read) client.onResponse(from, message)
    })
    mounted.on('member-joined', ({ member: { peer, meta } }) => {
      const trailer = readTrailer(meta)
      if (trailer === undefined || !readProtocols(trailer.protocols).has(DIRECTORY_PROTOCOL.id)) return
      servers.add(peer)
      for (const collector of collectors.values()) collector.onMemberJoined(peer)
    })
    mounted.on('member-gone', ({ member: { peer } }) => {
      if (!servers.delete(peer)) return
      client.onMemberGone(peer)
      for (const collector of [...collectors.values()]) collector.onMemberGone(peer)
    })
    mounted.on('connection-lost', ({ peer }) => client.onLost(peer))
    context.hook('close', () => {
      for (const collector of [...collectors.values()]) collector.close()
      client.close()
    })
    return {
      collectFor(replicaContext, replica) {
        const collector = new CopyCollector(replicaContext, owner, replica)
        collectors.set(replica.folder, collector)
        return collector
      },
    }
  },
}
