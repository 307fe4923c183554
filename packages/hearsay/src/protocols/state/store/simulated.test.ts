import { describe, expect, it } from 'vitest'
import { STORE_TAGS } from '../../../core/tags.ts'
import { StoreCluster, type StoreClusterOptions } from '../../../../../../test/store/store-cluster.ts'
import type { Store } from './store.ts'

const SECOND = 1000
const MINUTE = 60 * SECOND
const bytes = (text: string): Uint8Array => Uint8Array.from(Buffer.from(text))
const read = (store: Store | undefined, key: string): string[] | undefined =>
  store?.get(key)?.values.map((value) => Buffer.from(value).toString())

/** A cluster that has found together. */
function cluster(options: Partial<StoreClusterOptions> = {}): StoreCluster {
  const made = new StoreCluster({ seed: 1, nodes: 5, ...options })
  made.sim.run(3 * SECOND)
  return made
}

/** What every node reads. */
function everywhere({ stores }: StoreCluster, key: string): (string[] | undefined)[] {
  return stores.map((store) => read(store, key))
}

function records({ sim }: StoreCluster): number {
  const { byTag } = sim.counters
  return (byTag[STORE_TAGS.news] ?? 0) + (byTag[STORE_TAGS.want] ?? 0) + (byTag[STORE_TAGS.portion] ?? 0)
}

describe('stores in a cluster', () => {
  it('hear of a write at once, though nobody compares', () => {
    const town = cluster({ settings: { periodMs: 60 * MINUTE } })
    town.stores[0]?.set('a', bytes('1'))
    town.sim.run(300)
    expect(everywhere(town, 'a')).toEqual(Array.from({ length: 5 }, () => ['1']))
  })

  it('find what was missed, bring it where it is missing, and then only compare digests', () => {
    const town = cluster({ settings: { fanout: 0 } })
    for (let i = 0; i < 200; i++) town.stores[i % 5]?.set(`key-${i}`, bytes(`${i}`))
    expect(town.sim.runUntil(() => town.isEqual && everywhere(town, 'key-7')[0]?.[0] === '7', MINUTE, 100)).toBe(true)
    town.sim.run(5 * SECOND)
    const [before, at, bytesBefore] = [records(town), town.sim.now, town.sim.counters.bytes]
    town.sim.run(60 * SECOND)
    expect(records(town)).toBe(before)
    const perNodeAndSecond = (town.sim.counters.bytes - bytesBefore) / 5 / ((town.sim.now - at) / SECOND)
    expect(perNodeAndSecond).toBeLessThan(60)
    expect([...(town.stores[3]?.entries('key-1') ?? [])]).toHaveLength(111)
  })

  it('carry values larger than a packet', () => {
    const town = cluster()
    town.stores[0]?.set('large', new Uint8Array(60_000).fill(7))
    town.sim.run(10 * SECOND)
    expect(town.stores.map((store) => store.get('large')?.values[0]?.length)).toEqual([1, 2, 3, 4, 5].map(() => 60_000))
  })

  it('spend no more than their budget', () => {
    const town = cluster({ nodes: 2, settings: { bytesPerSecond: 50_000, fanout: 0 } })
    for (let i = 0; i < 100; i++) town.stores[0]?.set(`key-${i}`, new Uint8Array(5000))
    const before = town.sim.counters.bytes
    town.sim.run(5 * SECOND)
    expect(town.sim.counters.bytes - before).toBeLessThan(420_000)
    expect(town.sim.runUntil(() => town.isEqual, MINUTE, 100)).toBe(true)
  })

  it('go on after a clock was an hour ahead, though others took nothing from it meanwhile', () => {
    const town = cluster({ nodes: 3, settings: { fanout: 0 } })
    town.skewMs[0] = 60 * MINUTE
    town.sim.run(5 * SECOND)
    town.skewMs[0] = 0
    town.stores[0]?.set('a', bytes('1'))
    town.stores[1]?.set('b', bytes('2'))
    town.sim.run(10 * SECOND)
    expect([everywhere(town, 'a'), everywhere(town, 'b')]).toEqual([
      [['1'], ['1'], ['1']],
      [['2'], ['2'], ['2']],
    ])
  })

  it('agree on one of two writes that did not know of each other, or keep both', () => {
    const conflicts = { 'all/': 'all', 'joined/': (values: readonly Uint8Array[]) => bytes(values.join('|')) } as const
    const town = cluster({ conflicts })
    const heal = town.cutOff(0)
    for (const key of ['one', 'all/x', 'joined/x']) for (const i of [0, 1]) town.stores[i]?.set(key, bytes(`${i}`))
    town.sim.run(SECOND)
    heal()
    expect(town.sim.runUntil(() => town.isEqual, MINUTE, 100)).toBe(true)
    const [one] = everywhere(town, 'one')
    for (const each of everywhere(town, 'one')) expect(each).toEqual(one)
    for (const each of everywhere(town, 'all/x')) expect(each?.toSorted()).toEqual(['0', '1'])
    for (const each of everywhere(town, 'joined/x')) expect(each).toHaveLength(1)
    town.stores[2]?.set('all/x', bytes('2'))
    town.sim.run(5 * SECOND)
    expect(everywhere(town, 'all/x')).toEqual([1, 2, 3, 4, 5].map(() => ['2']))
  })
})

describe('what is deleted', () => {
  const settings = { certificateMs: 20 * SECOND, dormantMs: 10 * MINUTE }

  it('stays so when somebody comes back who still has it, long after everybody stopped to talk of it', () => {
    const town = cluster({ settings })
    town.stores[0]?.set('a', bytes('old'))
    town.sim.run(5 * SECOND)
    const heal = town.cutOff(4)
    town.stores[1]?.delete('a')
    town.sim.run(5 * MINUTE)
    expect(read(town.stores[4], 'a')).toEqual(['old'])
    heal()
    expect(town.sim.runUntil(() => read(town.stores[4], 'a') === undefined, MINUTE, 100)).toBe(true)
    town.sim.run(20 * MINUTE)
    expect(everywhere(town, 'a')).toEqual([1, 2, 3, 4, 5].map(() => undefined))
    expect(town.disks.map((disk) => [...disk.keys('a')])).toEqual([[], [], [], [], []])
  })

  it('is forgotten by who was away for longer, who keeps what it wrote meanwhile', () => {
    const town = cluster({ settings })
    for (const key of ['a', 'b']) town.stores[0]?.set(key, bytes('old'))
    town.sim.run(2 * MINUTE)
    const heal = town.cutOff(4)
    town.sim.run(MINUTE)
    town.stores[1]?.delete('a')
    town.stores[4]?.set('mine', bytes('new'))
    town.sim.run(15 * MINUTE)
    heal()
    town.sim.run(10 * SECOND)
    expect(town.told).toEqual([{ type: 'store-renewed', keys: ['a'], node: 4 }])
    expect(everywhere(town, 'a')).toEqual([1, 2, 3, 4, 5].map(() => undefined))
    expect(everywhere(town, 'mine')).toEqual([1, 2, 3, 4, 5].map(() => ['new']))
  })

  it('may also be a value that has expired: the one that it had replaced does not come back', () => {
    const town = cluster({ settings })
    town.stores[0]?.set('a', bytes('old'))
    town.sim.run(5 * SECOND)
    const heal = town.cutOff(4)
    town.stores[1]?.set('a', bytes('short'), { ttlMs: 5 * SECOND })
    town.sim.run(3 * SECOND)
    expect(read(town.stores[2], 'a')).toEqual(['short'])
    town.sim.run(10 * SECOND)
    heal()
    town.sim.run(10 * SECOND)
    expect(everywhere(town, 'a')).toEqual([1, 2, 3, 4, 5].map(() => undefined))
    expect(town.isEqual).toBe(true)
  })
})

describe('a node that starts again', () => {
  it('has what was acknowledged, and fetches the rest; without its disk it fetches all', () => {
    const town = cluster({ nodes: 3 })
    const alone = [town.cutOff(0), town.cutOff(1)]
    let acknowledged = 0
    town.stores[0]?.set('a', bytes('kept'), {}, () => acknowledged++)
    expect(acknowledged).toBe(0)
    town.sim.run(20)
    expect(acknowledged).toBe(1)
    town.stores[0]?.set('b', bytes('too late'), {}, () => acknowledged++)
    town.sim.nodes[0]?.crash()
    town.sim.run(100)
    town.sim.nodes[0]?.restart(town.make)
    expect([read(town.stores[0], 'a'), read(town.stores[0], 'b'), acknowledged]).toEqual([['kept'], undefined, 1])
    for (const heal of alone) heal()
    town.sim.run(10 * SECOND)
    town.sim.nodes[0]?.crash()
    town.disks[0]?.wipe()
    town.sim.nodes[0]?.restart(town.make)
    expect(read(town.stores[0], 'a')).toBeUndefined()
    town.sim.run(10 * SECOND)
    expect(everywhere(town, 'a')).toEqual([['kept'], ['kept'], ['kept']])
  })
})
