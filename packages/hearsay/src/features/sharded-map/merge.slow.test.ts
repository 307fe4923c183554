/** What the sides of a partition keep when they meet, with `requireQuorum: false`. */
import { describe, expect, it } from 'vitest'
import {
  AVAILABLE,
  KEYS,
  type MapCluster,
  type Member,
  start,
} from '../../../../../test/features/sharded-map/cluster.ts'
import { shardOf } from './protocol/shards.ts'

type Step = (map: Member['map']) => Promise<unknown>

const HOUR_MS = 3_600_000
const each =
  (action: (map: Member['map'], key: string) => Promise<unknown>): Step =>
  (map) =>
    Promise.all(KEYS.map((key) => action(map, key)))
const setAll = (value: string, ttlMs?: number): Step => each((map, key) => map.set(key, value, { ttlMs }))
const deleteAll = each((map, key) => map.delete(key))
const nothing: Step = async () => {}
/** For each of the keys, another key of its shard. */
const NEIGHBORS = new Map<number, string>()
for (let i = 0; NEIGHBORS.size < 4096; i++) NEIGHBORS.set(shardOf(`n${i}`), `n${i}`)
const neighborOf = (key: string): string => NEIGHBORS.get(shardOf(key)) as string

/** Splits the members in halves, runs a step on each side, and lets the sides meet. Returns the number of `loss` events since. */
async function split({ net, members }: MapCluster, steps: [Step, Step], apartMs = 1000): Promise<number> {
  const nodes = members.map(({ node }) => node)
  const heal = net.partition(nodes.slice(0, nodes.length / 2), nodes.slice(nodes.length / 2))
  await net.advance(45_000)
  await net.settle(steps[0](members[0].map))
  await net.settle(steps[1]((members.at(-1) as Member).map))
  await net.advance(apartMs)
  let losses = 0
  for (const { map } of members) map.on('loss', () => losses++)
  heal()
  await net.advance(120_000)
  return losses
}

async function valuesOf({ net, members }: MapCluster, keys = KEYS): Promise<unknown[]> {
  return [...new Set((await net.settle(Promise.all(members.map(({ map }) => map.getMany(keys))))).flat())]
}

// With four members, each side lacks some shards, and starts them empty.
describe.for([2, 4])('the sides of %i members', (size) => {
  async function startFilled(fill = setAll('old')): Promise<MapCluster> {
    const cluster = await start(size, AVAILABLE)
    await cluster.net.settle(fill(cluster.members[0].map))
    return cluster
  }

  it.for<[string, [Step, Step], unknown]>([
    ['neither has written', [nothing, nothing], 'old'],
    ['the first has written', [setAll('new'), nothing], 'new'],
    ['the second has written', [nothing, setAll('new')], 'new'],
    ['one has written other keys of the shards', [each((map, key) => map.set(neighborOf(key), 1)), nothing], 'old'],
  ])('keep their keys if %s', async ([, steps, value]) => {
    const cluster = await startFilled()
    expect(await split(cluster, steps)).toBe(0)
    expect(await valuesOf(cluster)).toEqual([value])
  })

  it('empty and report the shards that both have changed, and no others', async () => {
    const cluster = await startFilled()
    const changed = new Set(KEYS.slice(100).map(shardOf))
    const write: Step = (map) => Promise.all(KEYS.slice(100).map((key) => map.set(key, 'new')))
    expect(await split(cluster, [write, write])).toBeGreaterThan(0)
    expect(await valuesOf(cluster, KEYS.slice(100))).toEqual([undefined])
    expect(
      await valuesOf(
        cluster,
        KEYS.filter((key) => !changed.has(shardOf(key))),
      ),
    ).toEqual(['old'])
    expect(cluster.members.flatMap(({ warnings }) => warnings)).toContain('ERR_HANDOFF_CONFLICT')
  })

  it.for<[string, [Step, Step]]>([
    ['a deletion', [deleteAll, nothing]],
    ['a deletion before a write on the other side', [deleteAll, setAll('new')]],
    ['a deletion after a write on the other side', [setAll('new'), deleteAll]],
    ['clear()', [(map) => map.clear(), nothing]],
    ['clear() of keys that only the other side has', [each((map, key) => map.set(key, 'new')), (map) => map.clear()]],
    ['the expiry of a later value', [setAll('new', 1000), nothing]],
  ])('never undo %s', async ([, steps]) => {
    const cluster = await startFilled()
    await split(cluster, steps, 10_000)
    expect(await valuesOf(cluster)).toEqual([undefined])
  })

  it('take no expiry for a change', async () => {
    const cluster = await startFilled(each((map, key) => map.set(neighborOf(key), 1, { ttlMs: 20_000 })))
    expect(await split(cluster, [setAll('new'), nothing])).toBe(0)
    expect(await valuesOf(cluster)).toEqual(['new'])
  })
})

it('undoes no deletion after hours and many deploys on the deleting side', async () => {
  const cluster = await start(2, AVAILABLE)
  const { net, members, add } = cluster
  await net.settle(setAll('old')(members[0].map))
  const [away] = members
  const heal = net.partition([away.node], [members[1].node])
  await net.advance(45_000)
  await net.settle(deleteAll(members[1].map))
  for (let deploy = 0; deploy < 20; deploy++) {
    const old = members.at(-1) as Member
    const { map } = await add(AVAILABLE, { join: [old.node.address] })
    await net.settle(map.ready().then(() => old.node.leave()))
    await net.settle(each((_, key) => map.set(neighborOf(key), deploy))(map))
  }
  await net.fastForward(2 * HOUR_MS)
  heal()
  const last = members.at(-1) as Member
  await net.settle(away.node.join([last.node.address]))
  await net.advance(120_000)
  for (const { map } of [away, last]) expect(new Set(await net.settle(map.getMany(KEYS)))).toEqual(new Set([undefined]))
})

it('prefers a copy that returns to the backup that was restored in its place', async () => {
  const cluster = await start(4, AVAILABLE)
  const { net, members } = cluster
  const [{ map }] = members
  await net.settle(setAll('old')(map).then(() => map.backup('/m')))
  await net.settle(Promise.all(KEYS.map((key, i) => (i % 2 === 0 ? map.set(key, 'new') : map.delete(key)))))
  await split(cluster, [async () => expect((await map.restore('/m')).restored).toBeGreaterThan(0), nothing])
  expect(await valuesOf(cluster)).toEqual(['new', undefined])
})
