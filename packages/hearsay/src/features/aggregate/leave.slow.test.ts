import { describe, expect, it } from 'vitest'
import type { HearsayNode } from '../../index.ts'
import { type VirtualNetwork, virtualNetwork } from '../../testing/index.ts'

const DAY = 86_400_000

function expectResult(node: HearsayNode, values: readonly number[]): void {
  const sum = values.reduce((total, value) => total + value, 0)
  const result = node.aggregates().get('load')
  expect([result?.min, result?.max]).toEqual([Math.min(...values), Math.max(...values)])
  expect(result?.nodes.value).toBeCloseTo(values.length, 2)
  expect((result?.sum.value ?? 0) / sum).toBeCloseTo(1, 3)
  expect(((result?.mean.value ?? 0) * values.length) / sum).toBeCloseTo(1, 3)
}

async function cluster(net: VirtualNetwork, values: readonly number[]): Promise<HearsayNode[]> {
  const nodes = await net.createCluster(values.length)
  for (const [i, node] of nodes.entries()) node.aggregate('load').set(values[i] as number)
  return nodes
}

describe('aggregates and graceful leaves', () => {
  it.each([0, 300, 1000, 2500])('keep a round exact if two nodes leave %i ms into it', async (delayMs) => {
    const net = virtualNetwork({ seed: delayMs, latency: 20 })
    const values = [1000, 500, 1, 2, 3, 4]
    const [first, second, ...others] = (await cluster(net, values)) as [HearsayNode, HearsayNode, ...HearsayNode[]]
    await net.advance(delayMs)
    await net.settle(Promise.all([first.leave(), second.leave()]))
    await net.until(() => others.every((node) => node.aggregates().size > 0), 60_000, 500)
    for (const node of others) expectResult(node, values)
    await net.advance(31_000)
    for (const node of others) expectResult(node, values.slice(2))
  })

  it.each([0, 90 * DAY])(
    'are exact within a minute after all nodes were replaced, after %i ms and with wrong clocks',
    async (ms) => {
      const net = virtualNetwork()
      const nodes = await cluster(net, [1000, 2000, 3000, -4])
      await net.advance(40_000)
      await net.fastForward(ms)
      for (const values of [
        [1, 2, 3, 4],
        [50, 60, 70, 80],
      ]) {
        for (const [i, value] of values.entries()) {
          await net.settle((nodes[i] as HearsayNode).leave())
          const join = (nodes[(i + 1) % 4] as HearsayNode).address
          const node = await net.createNode({ join, clockOffsetMs: (i - 2) * 400 * DAY })
          node.aggregate('load').set(value)
          nodes[i] = node
          await net.settle(node.ready())
        }
        net.jumpClock(nodes[0] as HearsayNode, -30 * DAY)
        await net.advance(60_000)
        for (const node of nodes) expectResult(node, values)
      }
    },
  )

  it('do not delay nodes that all leave at once', async () => {
    const net = virtualNetwork()
    const nodes = await cluster(net, [1, 2, 3, 4, 5])
    await net.advance(5000)
    const results = await net.settle(Promise.all(nodes.map((node) => node.leave())), 5000)
    expect(results.flatMap(({ unconfirmed }) => unconfirmed)).toEqual([])
  })
})
