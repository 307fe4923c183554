import { describe, expect, it } from 'vitest'
import type { HearsayNode } from '../../index.ts'
import { type VirtualNetwork, virtualNetwork } from '../../testing/index.ts'

const partition = { expected: 3, policy: 'read-only-minority' } as const

function writers(net: VirtualNetwork): string[] {
  return net.nodes.filter((node) => node.partition?.mayWrite).map(({ name }) => name)
}

/** Starts three pods, and cuts the power of two. Returns those once the third has lost its majority. */
async function loseTwoPods(net: VirtualNetwork, dataDir?: string): Promise<HearsayNode[]> {
  const pods = await net.createCluster(3, (i) => ({ name: `pod-${i}`, partition, dataDir }))
  await net.until(() => writers(net).length === 3, 60_000, 100)
  await net.advance(10_000)
  const lost = pods.slice(1)
  for (const pod of lost) net.cutPower(pod)
  await net.advance(20_000)
  expect(writers(net)).toEqual([])
  return lost
}

describe('three pods with the partition option', () => {
  it('regain their majority when two return with their disks at new addresses', async () => {
    const net = virtualNetwork()
    for (const pod of await loseTwoPods(net, '/data')) {
      const options = { name: pod.name, join: 'pod-0', partition, dataDir: '/data' }
      const moved = await net.createNode({ ...options, disk: net.disk(pod).clone() })
      expect(moved.address).not.toBe(pod.address)
    }
    await net.until(() => writers(net).length === 3, 5000, 100)
    await net.advance(10_000)
    for (const pod of net.nodes) expect(pod.partition?.view).toMatchObject({ members: 3, missing: [] })
  })

  it('regain it when two without disks have been replaced, and silent for a minute', async () => {
    const net = virtualNetwork()
    for (const _ of await loseTwoPods(net)) await net.createNode({ join: 'pod-0', partition })
    await net.advance(30_000)
    expect(writers(net)).toEqual([])
    await net.until(() => writers(net).length === 3, 20_000, 100)
  })

  it('do not regain it from a single replacement', async () => {
    const net = virtualNetwork()
    await loseTwoPods(net)
    await net.createNode({ join: 'pod-0', partition })
    await net.advance(180_000)
    expect(writers(net)).toEqual([])
  })
})
