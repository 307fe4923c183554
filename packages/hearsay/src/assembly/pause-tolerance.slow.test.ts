import { describe, expect, it } from 'vitest'
import { virtualNetwork } from '../testing/index.ts'
import { ring, singleton } from '../plugins.ts'

describe('a pause within the tolerance', () => {
  it.each(['is open', 'is dialed'])('fails no request whose connection %s', async (state) => {
    const net = virtualNetwork()
    const [a, b] = await net.createCluster(3, (i) => ({ name: `n${i}`, pauseToleranceMs: 30_000 }))
    b?.handle('echo', (payload) => payload)
    if (state === 'is open') await net.settle(Promise.resolve(a?.request('n1', 'echo', 'x')))
    net.block(b as NonNullable<typeof b>, 29_000)
    await expect(
      net.settle(Promise.resolve(a?.request('n1', 'echo', 'x', { timeoutMs: 60_000 }))),
    ).resolves.toBeDefined()
  })

  it('does not interrupt a singleton, but a longer one does', async () => {
    const net = virtualNetwork({ plugins: [singleton()] })
    const node = await net.createNode({ pauseToleranceMs: 30_000 })
    const signals: AbortSignal[] = []
    node.singleton('job', async ({ signal }) => {
      signals.push(signal)
      await new Promise((resolve) => signal.addEventListener('abort', resolve))
    })
    await net.createNode({ pauseToleranceMs: 30_000, join: node.name })
    await net.advance(5000)
    for (const pauseMs of [29_000, 31_000]) {
      net.block(node, pauseMs)
      await net.advance(pauseMs + 5000)
      expect(signals[0]?.aborted).toBe(pauseMs > 30_000)
    }
  })

  it.each([2, 4])('is no failure among %i members that have yet to notice that UDP is blocked', async (size) => {
    const failed: string[] = []
    for (let seed = 1; seed <= 15; seed++) {
      const net = virtualNetwork({ seed, trace: 'off' })
      const nodes = await net.createCluster(size)
      for (const node of nodes) node.on('fail', ({ name }) => failed.push(`${name}, seed ${seed}`))
      await net.advance(5000 + 37 * seed)
      net.drop('udp')
      await net.advance((4000 * seed) / 15)
      for (let i = 0; i < 3; i++) {
        net.block(nodes[1] as (typeof nodes)[number], 3500)
        await net.advance(5500)
      }
    }
    expect(failed).toEqual([])
  })
})

it('a ring fails no request in a rolling deploy while UDP is blocked', async () => {
  const net = virtualNetwork({ seed: 1, trace: 'off', plugins: [ring()] })
  const nodes = await net.createCluster(12)
  const open = (node: (typeof nodes)[number]) => node.ring('jobs', { handle: () => 1 })
  const [jobs] = await net.settle(Promise.all(nodes.map(open).map(async (one) => (await one.ready(), one))))
  const problems: string[] = []
  net.onNode((node) => node.on('fail', ({ name }) => problems.push(`${name} has failed`)))
  net.drop('udp')
  await net.advance(5000)
  const requests: Promise<unknown>[] = []
  for (const old of nodes.slice(6)) {
    open(await net.createNode({ join: 'node-1' }))
    void old.leave()
    for (let i = 0; i < 10; i++) {
      requests.push(
        Promise.resolve(jobs?.request(`key ${requests.length}`, 1)).catch((error) => problems.push(`${error}`)),
      )
      await net.advance(100)
    }
  }
  await net.settle(Promise.all(requests))
  await net.advance(10_000)
  expect(problems).toEqual([])
})
