import { ByteReader, ByteWriter, checkNoOptions, integers, type Rules } from 'hearsay-common'
import { MAX_BACKUPS } from '../../core/placement.ts'
import { lifecycleOf } from '../../node/leave.ts'
import type { Plugin } from '../../node/plugin.ts'
import { awaitedMembers } from '../../plugin-api/awaited-members.ts'
import { resolveCodec } from '../../plugin-api/codec.ts'
import { dataDirectory } from '../../plugin-api/data-directory.ts'
import { diskMonitor } from '../../plugin-api/disk-monitor.ts'
import { checkOpening, openedWith, reuse } from '../../plugin-api/handle.ts'
import { quorum } from '../quorum/index.ts'
import { baseSettings, MAP_PREFIX, RING_RULES, ringRegistry } from '../ring/index.ts'
import { rpc } from '../rpc/index.ts'
import type { ShardedMapApi, ShardedMapOptions } from './api.ts'
import { Connections } from './connections.ts'
import { convert } from './convert.ts'
import { Holder } from './holder.ts'
import { MapDirectory } from './map-directory.ts'
import { MapService } from './map-service.ts'
import { readKey } from './protocol/entry.ts'
import { REPLICATION_EVENTS, REPLICATION_PROTOCOL } from './protocol/protocol.ts'
import { ReplicationLayer } from './protocol/replication-layer.ts'
import { RETRY, type Reply, writeReply } from './reply.ts'
import { serveRestore } from './restore-service.ts'
import { RESTORE_METHOD, readRestore } from './restore-wire.ts'
import { readScan } from './scan.ts'
import { serveScan } from './scan-service.ts'
import { OpenShardedMap } from './sharded-map.ts'
import { CODEC_METHOD, KEY_METHOD, NOTHING, readBatch, SCAN_METHOD } from './wire.ts'

export type * from './api.ts'
export { MAX_TIMEOUT_MS } from './client.ts'
export { SLOW_MS } from './routing.ts'
export { MAP_BACKUP } from './backup-records.ts'
export type { MapRecord } from './map-record.ts'
export { type Sum, usesOf } from './count.ts'
export { endsAtLogout, JITTER_MS } from './import-rules.ts'
export { MAX_COPIED_BYTES } from './protocol/entry.ts'
export {
  type EntryClass,
  type ImportMark,
  isSession,
  type Label,
  labelOf,
  MAX_IMPORTED_KEY_LENGTH,
} from './protocol/label.ts'
export type { CallOptions } from './request.ts'
export type { ScannedEntry } from './scan.ts'
export type { OpenShardedMap } from './sharded-map.ts'
export * from './fit-key.ts'
export * from './stores.ts'
export { CONDITIONS, COUNTS, MAX_TTL_MS, OPERATIONS, type Operation } from './wire.ts'

const { weight, tags, requireQuorum, codec, signal } = RING_RULES
const RULES: Rules<ShardedMapOptions> = {
  codec,
  backups: integers(0, MAX_BACKUPS),
  maxBytes: integers(1),
  weight,
  tags,
  requireQuorum,
  signal,
}

/**
 * Adds `node.shardedMap()`: a key-value map for sessions, rate limits and other state with one current value per key.
 * It divides its keys as a ring does, keeps backups of them, and serves the same purpose as Hazelcast's `IMap`.
 *
 * @example
 * const node = await createNode({ plugins: [shardedMap()] })
 * const visits = node.shardedMap<number>('visits')
 * console.log(await visits.increment('/pricing'))
 */
export function shardedMap(...none: []): Plugin<ShardedMapApi> {
  checkNoOptions('shardedMap', none, 'node.shardedMap()')
  return {
    name: 'shardedMap',
    setup(context) {
      const rings = context.use(ringRegistry)
      const calls = context.use(rpc())
      const voting = context.use(quorum).quorum
      const replication = context.mount(REPLICATION_PROTOCOL, (env) => new ReplicationLayer(env))
      const data = context.use(dataDirectory)
      const monitor = context.use(diskMonitor())
      /**
       * Resolves when the closed maps have written their last changes to the disk. The node's `close()` waits for this,
       * even if the graceful leave has timed out.
       */
      let closing: Promise<unknown> | undefined
      const maps = new Map<string, OpenShardedMap<unknown>>()
      const { peers } = replication
      const watchExits = (): void => {
        for (const peer of maps.size > 0 ? peers.neighbors : [])
          context.membership.liveness.watch({
            name: peers.nameOf(peer) ?? '',
            instance: peers.instanceOf(peer) ?? 0,
            peer,
          })
      }
      lifecycleOf(context.node).needsQuorum = () => [...maps.values()].some(({ requiresQuorum }) => requiresQuorum)
      replication.on('member-joined', watchExits)
      voting.onDiscard((missing) => maps.forEach(({ holder }) => holder.onDiscard(missing)))
      const awaited = context.use(awaitedMembers())
      awaited.add(() => [...maps.values()].flatMap(({ holder }) => holder.shards.awaited.map(({ name }) => name)))
      const connections = new Connections(context, (name) => maps.get(name)?.service)
      context.hook('closing', () => maps.forEach((map) => map.onClosing()))
      for (const type of REPLICATION_EVENTS)
        replication.on(type, (event) => maps.get(event.ring.slice(MAP_PREFIX.length))?.holder.onEvent(event))
      context.hook('close', async () => void (await closing))
      context.hook('drain', async ({ signal: ends }) => {
        for (const map of [...maps.values()]) await map.flush({ signal: ends })
      })
      calls.handle(SCAN_METHOD, (payload, { from }) => {
        const reader = new ByteReader(payload)
        const map = maps.get(reader.text('a map name'))
        return map === undefined ? NOTHING : serveScan(map.holder, readScan(reader), from)
      })
      calls.handle(CODEC_METHOD, (payload) => {
        const reader = new ByteReader(payload)
        const service = maps.get(reader.text('a map name'))?.service
        return service === undefined ? NOTHING : convert(service, reader)
      })
      calls.handle(RESTORE_METHOD, (payload, { from }) => {
        const reader = new ByteReader(payload)
        const map = maps.get(reader.text('a map name'))
        return map === undefined ? NOTHING : serveRestore(map.holder, map.service, readRestore(reader), from)
      })
      calls.handle(KEY_METHOD, async (payload, { from }) => {
        const reader = new ByteReader(payload)
        const map = maps.get(reader.text('a map name'))
        const request = { key: readKey(reader), trace: undefined, needsMerge: false, batch: readBatch(reader) }
        const { promise, resolve } = Promise.withResolvers<Reply>()
        const reply =
          map === undefined ? RETRY : map.holder.batch(() => map.service.serve(request, { from, reply: resolve }))
        const writer = new ByteWriter()
        writeReply(writer, reply ?? (await promise))
        return writer.toBytes()
      })
      const open = (name: string, options: ShardedMapOptions): OpenShardedMap<unknown> => {
        const { maxBytes, backups = 1 } = options
        const format = resolveCodec(options.codec ?? 'structured')
        const settings = baseSettings('sharded map', name, options)
        const { dataDir } = context.settings
        const directory =
          dataDir === undefined || settings.weight === 0
            ? undefined
            : new MapDirectory(context, monitor, data, dataDir, name, settings.subject)
        const holder = rings.open(
          MAP_PREFIX + name,
          settings,
          (base) =>
            new Holder(context, base, {
              layer: replication.layer,
              register: settings.requireQuorum ? voting : undefined,
              unableToServe: () => (settings.requireQuorum ? voting.unableToServe : []),
              hasDisk: () => voting.hasDisk,
              backups,
              maxBytes,
              storage: directory && {
                directory,
                admission: voting.openDirectory().then(async () => void (await closing)),
              },
              codec: format,
              answer: (answers) => connections.answer(name, answers),
              onStop() {
                if (directory !== undefined) closing = Promise.all([closing, directory.close()])
                maps.delete(name)
                map.onStopped()
              },
            }),
        )
        const map = new OpenShardedMap(context, holder, new MapService(holder, format), connections, options.signal)
        maps.set(name, map)
        watchExits()
        return map
      }
      return {
        shardedMap(name: string, options: ShardedMapOptions = {}) {
          checkOpening(context, { kind: 'sharded map', name, maxBytes: 100 }, options, RULES)
          const existing = maps.get(name)
          if (existing !== undefined) return reuse('sharded map', existing, options) as never
          return context.run(() => openedWith(open(name, options), options)) as never
        },
      } satisfies Omit<ShardedMapApi, 'quorum'> as unknown as ShardedMapApi
    },
  }
}
