import { describe, expect, it } from 'vitest'
import { virtualNetwork } from '../../testing/index.ts'
import type { HearsayNode } from '../../index.ts'

/** Frequent probes keep the test short. */
const swim = { probeIntervalMs: 250, probeTimeoutMs: 200 }

/** The tolerance for an estimate. Distant nodes distort the estimates between nearby ones. */
const allowed = (ms: number): number => 1 + 0.1 * ms

/** Node positions on a line, in milliseconds of one-way latency. */
const PLACES = [0, 0, 10, 10, 30, 30]

async function cluster(options: Parameters<ReturnType<typeof virtualNetwork>['createNode']>[0] = {}) {
  const latency = (from: number, to: number): number => 0.5 + Math.abs((PLACES[from] ?? 0) - (PLACES[to] ?? 0))
  const net = virtualNetwork({ latency })
  const nodes: HearsayNode[] = []
  for (const [i] of PLACES.entries()) {
    nodes.push(await net.createNode({ name: `n${i}`, join: i === 0 ? [] : 'n0', broadcasts: false, swim, ...options }))
  }
  return { net, nodes }
}

describe('network coordinates', () => {
  it('estimate the round-trip time between any two members', { timeout: 60_000 }, async () => {
    const { net, nodes } = await cluster()
    const [first, ...others] = nodes as [HearsayNode, ...HearsayNode[]]
    expect([first.coordinate(), first.rtt('n1'), first.rtt('unknown')]).toEqual([undefined, undefined, undefined])
    await net.advance(50_000)
    expect(first.coordinate()?.vec).toHaveLength(8)
    for (const [i, { name }] of others.entries()) {
      const truth = 1 + 2 * (PLACES[i + 1] as number)
      expect(Math.abs((first.rtt(name) as number) - truth), name).toBeLessThan(allowed(truth))
    }
    expect(Math.abs((first.rtt('n2', 'n5') as number) - 41)).toBeLessThan(allowed(41))
    expect(first.stats().dropped).toEqual({})
  })

  it('are unavailable when disabled or in the memberlist dialect', async () => {
    for (const options of [{ serf: { coordinates: false } }, { dialect: 'memberlist' } as const]) {
      const { net, nodes } = await cluster(options)
      await net.advance(3000)
      expect(nodes.map((node) => node.coordinate())).toEqual(nodes.map(() => undefined))
      expect(nodes[0]?.rtt('n1', 'n2')).toBeUndefined()
    }
  })
})
