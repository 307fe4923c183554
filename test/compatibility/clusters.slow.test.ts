import { describe, expect, it } from 'vitest'
import { type ShardedMap, shardedMap } from '../../packages/hearsay/src/plugins.ts'
import { virtualNetwork } from '../../packages/hearsay/src/testing/index.ts'
import { sample } from '../support/size.ts'
import { type ClusterFixture, type DiskImage, KEYS, restoreDisk } from './clusters.ts'
import { readFixture, recordedMapFormats, recordedVersions } from './fixtures.ts'

/** The orders in which the machines boot. The first one starts with the machine that may be out of date. */
const ORDERS = [['a'], ['ba', 'ab'], ['bca', 'abc', 'acb', 'bac', 'cab', 'cba']]

describe.each(recordedMapFormats())('the data directories of %s', (version) => {
  const fixtures = readFixture(version, 'clusters.json.gz') as ClusterFixture[]

  describe.each(fixtures.map((fixture) => [fixture.title, fixture] as const))('after %s', (_, { disks, entries }) => {
    const starts = sample(ORDERS[disks.size - 1] ?? [], 2).flatMap((order) =>
      [0, 90].map((seconds) => ({ order, seconds })),
    )

    it.each(starts)(
      'have every key, and none that is old: $order boot $seconds s apart',
      async ({ order, seconds }) => {
        const net = virtualNetwork({ plugins: [shardedMap()] })
        await net.fastForward(3_600_000)
        const stopped = await Promise.all([...disks.keys()].map((name) => net.createNode({ name })))
        for (const node of stopped) net.crash(node)
        const maps: ShardedMap<string>[] = []
        const reads: Promise<unknown>[] = []
        const wrong: string[] = []
        const check = (key: string, value: string | undefined): unknown =>
          value === entries.get(key) || wrong.push(`${key} is ${value} with ${maps.length} machines`)

        for (const name of order) {
          const options = {
            join: [...disks.keys()],
            dataDir: '/data',
            disk: await restoreDisk(disks.get(name) as DiskImage),
          }
          const node = await net.restart(stopped.find((old) => old.name === name) as (typeof stopped)[number], options)
          const map = node.shardedMap<string>('shop')
          maps.push(map)
          for (const waitMs of [0, seconds * 1000]) {
            await net.advance(maps.length < disks.size ? waitMs : 0)
            reads.push(Promise.allSettled(KEYS.map((key) => map.get(key).then((value) => check(key, value)))))
          }
        }
        await net.settle(Promise.all([...reads, ...maps.map((map) => map.ready())]))
        expect(wrong).toEqual([])
        for (const map of maps)
          expect(await net.settle(Promise.all(KEYS.map((key) => map.get(key))))).toEqual(
            KEYS.map((key) => entries.get(key)),
          )
      },
    )
  })

  it('keep the keys that stay in their format, and those that are written again', async () => {
    const { disks, entries } = fixtures.find(({ title }) => title === 'a lost their power') as ClusterFixture
    const net = virtualNetwork({ plugins: [shardedMap()] })
    const disk = await restoreDisk(disks.get('a') as DiskImage)
    let node = await net.createNode({ name: 'a', dataDir: '/data', disk })
    let map = node.shardedMap<string>('shop')
    const expected = new Map(entries)
    for (const [i, key] of KEYS.slice(0, 6).entries()) {
      await net.settle<unknown>(i % 2 === 0 ? map.set(key, 'newer') : map.delete(key))
      if (i % 2 === 0) expected.set(key, 'newer')
      else expected.delete(key)
    }
    net.cutPower(node)
    node = await net.restart(node, { dataDir: '/data' })
    map = node.shardedMap<string>('shop')
    expect(await net.settle(Promise.all(KEYS.map((key) => map.get(key))))).toEqual(KEYS.map((key) => expected.get(key)))
  })
})

describe.each(recordedVersions().filter((version) => version !== '0.6.0'))('the voters of %s', (version) => {
  it('are the same after a restart under other names', async () => {
    const fixtures = readFixture(version, 'clusters.json.gz') as ClusterFixture[]
    const { disks } = fixtures.find(({ title }) => title === 'a, b, c lost their power') as ClusterFixture
    const net = virtualNetwork({ plugins: [shardedMap()] })
    const start = async (name: string, image: DiskImage | undefined) =>
      net.createNode({ name, join: ['x', 'y'], dataDir: '/data', disk: await restoreDisk(image as DiskImage) })
    const nodes = [await start('x', disks.get('b')), await start('y', disks.get('c'))]
    for (const node of nodes) node.shardedMap('shop')
    await net.until(() => nodes.every((node) => node.quorum.status().voters.length > 0))
    for (const node of nodes) expect(node.quorum.status().voters.map(({ name }) => name)).toContain('a')
    await net.settle(Promise.all(nodes.map((node) => node.shardedMap('shop').ready())))
    expect(
      nodes[0]?.quorum
        .status()
        .voters.map(({ name }) => name)
        .sort(),
    ).toEqual(['x', 'y'])
  })
})
