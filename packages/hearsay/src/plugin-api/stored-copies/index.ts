import type { PeerId } from '../../core/env.ts'
import type { ClosableStorage } from '../../host/host.ts'
import { readProtocols, readTrailer } from '../../node/metadata.ts'
import type { Plugin } from '../../node/plugin.ts'
import type { Context } from '../context.ts'
import { dataDirectory } from '../data-directory.ts'
import { CopyClient } from './client.ts'
import { type CollectingReplica, CopyCollector } from './collector.ts'
import { COPIES_PROTOCOL, COPIES_TAGS, CopiesLayer, DIRECTORY_PROTOCOL, type Send } from './protocol.ts'
import { CopyServer } from './server.ts'

export { type CopyCollector, type CopyMerge, UnreadableCopyError } from './collector.ts'
export type { Page, Row } from './protocol.ts'
export { hashRows, readRows } from './rows.ts'

/** The copies of stores and CRDTs in the members' data directories. */
export interface StoredCopies {
  /** Returns the collector of a replica that has just been opened. Close it with the replica. */
  collectFor(context: Context, replica: CollectingReplica): CopyCollector
  /** Opens this node's own copy in a folder of its data directory. See {@link CopyServer.claim}. */
  claim(folder: string, open: () => Promise<ClosableStorage>): Promise<ClosableStorage>
}

/** Lets a replica get what other members have stored under its name, whether or not they have the name open. */
export const storedCopies: Plugin<StoredCopies> = {
  name: 'stored-copies',
  isInternal: true,
  setup(context) {
    const { host, node, settings, membership } = context
    const mounted = context.mount(COPIES_PROTOCOL, (env) => new CopiesLayer(env))
    const send: Send = (to, message, channel) => {
      if (!node.isClosed) context.run(() => mounted.layer.send(to, message, channel))
    }
    const dataDir = settings.dataDir === undefined ? undefined : context.use(dataDirectory)
    const directory = (): string => dataDir?.group() || node.instance
    const collectors = new Map<string, CopyCollector>()
    const isServing = (folder: string): boolean => {
      const replica = collectors.get(folder)?.replica
      return replica?.isInFolder === true && !replica.isLoading()
    }
    const onClosed = (collector: CopyCollector): void => {
      const { folder } = collector.replica
      if (collectors.get(folder) === collector) collectors.delete(folder)
    }
    const client = new CopyClient(host, send)
    const servers = new Set<PeerId>()
    const owner = { send, client, servers, directory, isServing, onClosed }
    let server: CopyServer | undefined
    if (settings.dataDir !== undefined) {
      server = new CopyServer(context, host.files.resolve(settings.dataDir), owner)
      servers.add(membership.self)
      context.mount(DIRECTORY_PROTOCOL, () => ({
        eventTypes: [],
        start() {},
        onMessage() {},
        onTimer() {},
        onEvent() {},
      }))
    }

    mounted.on('received', ({ from, message }) => {
      if (message.tag === COPIES_TAGS.list || message.tag === COPIES_TAGS.read) void server?.serve(from, message)
      else client.onResponse(from, message)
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
    context.hook('close', async () => {
      for (const collector of [...collectors.values()]) collector.close()
      client.close()
      await server?.close()
    })
    return {
      collectFor(replicaContext, replica) {
        const collector = new CopyCollector(replicaContext, owner, replica)
        collectors.set(replica.folder, collector)
        return collector
      },
      claim: (folder, open) => server?.claim(folder, open) ?? open(),
    }
  },
}
