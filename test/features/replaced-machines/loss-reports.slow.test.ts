import { describe, expect, it } from 'vitest'
import { shardedMap } from '../../../packages/hearsay/src/plugins.ts'
import { virtualNetwork } from '../../../packages/hearsay/src/testing/index.ts'
import { ALL_SESSIONS, SESSIONS, Site } from './cases-site.ts'

/** Starts members at their own addresses, and stores the sessions. */
async function open(seed: number, count: number, dataDir?: string) {
  const net = virtualNetwork({ seed, plugins: [shardedMap()] })
  let started = 0
  const add = async (weight = 1) => {
    const join = net.nodes.filter(({ isClosed }) => !isClosed).map(({ address }) => address)
    const node = await net.createNode({ name: `app-${started++}`, join, dataDir })
    const losses: (readonly string[])[] = []
    const map = node.shardedMap('sessions', { weight }).on('loss', ({ members }) => losses.push(members))
    node.on('warning', () => {})
    await net.advance(300)
    return { node, map, losses }
  }
  type Member = Awaited<ReturnType<typeof add>>
  const members: Member[] = []
  while (members.length < count) members.push(await add())
  const at = (index: number): Member => members.at(index) as Member
  const fill = ({ map }: Member) => net.settle(Promise.all(SESSIONS.map((key) => map.set(key, 1))))
  const read = ({ map }: Member) => net.settle(Promise.all(SESSIONS.map((key) => map.get(key))))
  await fill(at(0))
  await net.advance(10_000)
  return { net, add, at, fill, read }
}

describe.each([1, 2, 3, 4])('with seed %i, every member emits one event', (seed) => {
  it('for each time that a majority vanishes and is replaced', async () => {
    const { net, add, at, fill, read } = await open(seed, 3)
    const survivor = at(2)
    const client = await add(0)
    let others = [at(0), at(1)]
    for (const count of [1, 2]) {
      await fill(survivor)
      for (const { node } of others) net.cutPower(node)
      await net.advance(20_000)
      others = [await add(), await add()]
      await net.advance(100_000)
      expect(new Set(await read(client))).toEqual(new Set([undefined]))
      expect([survivor, client, ...others].map(({ losses }) => losses.length)).toEqual([count, count, 1, 1])
    }
  })

  it('for a takeover', async () => {
    const { net, at } = await open(seed, 5, '/data')
    for (const index of [0, 1, 2]) net.cutPower(at(index).node)
    await net.advance(20_000)
    await net.settle(at(3).node.quorum.takeOver())
    await net.advance(20_000)
    expect([at(3), at(4)].map(({ losses }) => losses.length)).toEqual([1, 1])
  })

  it('for a loss that it has missed, right after one that it has seen', async () => {
    const { net, at, fill, read } = await open(seed, 7)
    const away = at(6)
    for (const index of [4, 5]) net.crash(at(index).node)
    await net.advance(80_000)
    expect(away.losses).toHaveLength(1)
    await fill(away)
    net.pause(away.node)
    net.crash(at(3).node)
    await net.advance(80_000)
    net.resume(away.node)
    expect(await read(away)).toContain(undefined)
    await net.advance(10_000)
    expect([at(0), away].map(({ losses }) => losses.length)).toEqual([2, 2])
  })
})

it.for([3000, 9000])(
  'reports no loss on a worker that pauses for %i ms while another hands their vote over',
  async (ms) => {
    let handovers = 0
    for (const seed of [1, 2, 3, 4, 5, 6]) {
      const site = await Site.open('disk', 1, seed)
      const { net } = site
      const leaving = site.at(0)
      const paused = await site.add({ disk: net.disk(leaving.node) })
      await net.advance(5000)
      net.block(paused.node, ms)
      const newcomer = await site.add()
      const hasOnlyVote = (): boolean =>
        newcomer.node.quorum.status().voters.every(({ name }) => name === newcomer.name)
      await net.advance(1000)
      leaving.node.leave().catch(() => {})
      await net.advance(ms - 1100)
      handovers += Number(hasOnlyVote())
      await net.advance(30_000)
      expect([await site.read(paused), paused.losses]).toEqual([ALL_SESSIONS, 0])
    }
    expect(handovers).toBeGreaterThan(0)
  },
)
