import { describe, expect, it } from 'vitest'
import { start } from '../../../../../test/features/sharded-map/cluster.ts'
import type {
  MapRecord,
  OpenShardedMap,
  ShardedMapOptions,
  ShardedMapRestoreOptions,
} from '../../features/sharded-map/index.ts'
import { REDIS_FORMATS, type RedisFormatName } from './formats.ts'
import { MapImport } from './map-import.ts'

const HOUR_MS = 3_600_000
const DAY_MS = 24 * HOUR_MS
/** A value that every format accepts, and that Better Auth takes for the session `token`. */
const VALUE = '{"cookie":{},"session":{"token":"token"}}'

async function importer(format: RedisFormatName, options: ShardedMapOptions = {}) {
  const { net, members } = await start(2, options)
  const [{ map }] = members
  const now = (): number => Math.floor((map as OpenShardedMap<unknown>).holder.context.host.wallClock())
  const settings = { fromPrefix: 'r:', ...(format === 'better-auth' && { toPrefix: '' }) }
  const from = new MapImport(REDIS_FORMATS[format](settings)[0], 'redis', now)
  const add = (key: string, ttlMs = DAY_MS): MapRecord =>
    from.recordOf(`r:${key}`, { type: 'string', bytes: Buffer.from(VALUE) }, now() + ttlMs)
  const remove = ({ key, label }: MapRecord) =>
    label.imported && from.removalOf({ key, class: label.class, mark: label.imported })
  const send = async (records: (MapRecord | undefined)[], more?: ShardedMapRestoreOptions) => {
    const chunks = await Array.fromAsync(from.encode('m', [records.filter((record) => record !== undefined)]))
    return net.settle(map.restore(() => chunks, more))
  }
  return { net, map, from, add, remove, send }
}

describe('an import', () => {
  it.for(['connect-redis', 'text'] as const)('does not revive a key of %s that expire() has ended', async (format) => {
    const { net, map, add, send } = await importer(format)
    await send([add('ended'), add('renewed', HOUR_MS)])
    await net.settle(map.expire('ended', 1))
    await net.fastForward(3 * HOUR_MS)
    const result = await send([add('ended'), add('renewed', HOUR_MS), add('new', HOUR_MS)])
    expect(result).toMatchObject({ restored: 2, superseded: 1 })
    expect(await net.settle(map.get('ended'))).toBeUndefined()
  })

  it('undoes no deletion of a key that it has yet to import, for a week after its last write', async () => {
    const { net, map, add, send } = await importer('text')
    await send([add('first', 30 * DAY_MS)])
    await net.settle(Promise.all([map.delete('absent'), map.set('created', 1), map.delete('created')]))
    await net.fastForward(DAY_MS)
    expect(await send([add('absent'), add('created')])).toMatchObject({ restored: 0, leftOut: { removed: 2 } })
    await net.fastForward(7 * DAY_MS)
    await net.settle(map.delete('later'))
    expect(await send([add('later')])).toMatchObject({ restored: 1 })
  })

  it('adds new keys to a busy map, and leaves out those whose deletion the map may have forgotten', async () => {
    const { net, map, add, send } = await importer('connect-redis')
    await net.settle(Promise.all(Array.from({ length: 40 }, (_, i) => map.delete(`n${i}`))))
    await net.settle(map.clear())
    expect(await send([add('a')])).toMatchObject({ restored: 1 })
    await net.settle(map.delete('a'))
    await net.fastForward(31 * DAY_MS)
    await net.advance(5000)
    expect(await send([add('a')], { mode: 'overwrite' })).toMatchObject({ restored: 0, leftOut: { uncertain: 1 } })
    expect(await send([add('a')], { force: true })).toMatchObject({ restored: 1 })
  })

  it.for(['connect-redis', 'text'] as const)(
    'follows a key of %s that Redis deletes and writes again',
    async (format) => {
      const { add, remove, send } = await importer(format)
      await send([add('a')])
      expect(await send([remove(add('a'))])).toMatchObject({ deleted: 1 })
      expect(await send([add('a')])).toMatchObject({ restored: 1 })
    },
  )

  describe.for(['connect-redis', 'better-auth'] as const)('of %s', (format) => {
    it.for(['delete', 'clear'] as const)(
      'leaves a session ended after map.%s(), even if it is forced',
      async (method) => {
        const { net, map, add, send } = await importer(format)
        expect(await send([add('token')])).toMatchObject({ restored: 1 })
        await net.settle<unknown>(method === 'clear' ? map.clear() : map.delete('token'))
        for (const options of [{}, { force: true }, { mode: 'overwrite' }] as const)
          expect(await send([add('token')], options)).toMatchObject({ restored: 0, superseded: 1 })
      },
    )
  })

  it("marks a key of the application's own that Redis has too, so that its deletion lasts", async () => {
    const { net, map, add, send } = await importer('text')
    await net.settle(map.set('a', 'mine'))
    expect(await send([add('a')])).toMatchObject({ restored: 0, superseded: 1 })
    await net.settle(map.delete('a'))
    expect(await send([add('a')])).toMatchObject({ restored: 0, superseded: 1 })
  })

  it('makes a set an array for a map with the JSON codec', async () => {
    const { net, map, from, send } = await importer('text', { codec: 'json' })
    await send([from.recordOf('r:tags', { type: 'set', items: [Buffer.from('b'), Buffer.from('a')] }, Infinity)])
    expect(await net.settle(map.get('tags'))).toEqual(['a', 'b'])
  })
})
