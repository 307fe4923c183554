import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../../hearsay/src/core/env.ts'
import type { Plugin } from '../../../hearsay/src/node/plugin.ts'
import { type VirtualNetwork, type VirtualNetworkOptions, virtualNetwork } from '../../../hearsay/src/testing/index.ts'
import type { HearsayNode } from '../../../hearsay/src/assembly/plan-node.ts'
import { type ClockOptions, clock } from './index.ts'
import { CLOCK_PROTOCOL, CLOCK_TAGS, type ClockMessage } from './protocol.ts'

type Node = HearsayNode<readonly [ReturnType<typeof clock>]>
type Nodes = [Node, Node, Node, ...Node[]]

const HOUR = 3_600_000

async function start(offsets: number[], options: Partial<ClockOptions> = {}, model: VirtualNetworkOptions = {}) {
  const net = virtualNetwork({ latency: 5, ...model })
  const plugins = [clock({ minMembers: offsets.length, ...options })] as const
  const nodes = await net.createCluster(offsets.length, (i) => ({
    clockOffsetMs: offsets[i],
    plugins,
    broadcasts: false,
  }))
  await net.settle(Promise.all(nodes.map((node) => node.clock.ready())))
  return { net, nodes: nodes as Nodes }
}

/** Waits until the cluster time of all nodes is `offsetMs` ahead of virtual time. */
async function agree(net: VirtualNetwork, nodes: readonly Node[], offsetMs: number): Promise<void> {
  const isRight = (node: Node): boolean => Math.abs(node.clock.now() - net.now - offsetMs) < 3
  await net.until(() => nodes.every(isRight), 120_000, 100)
}

/** Returns a plugin that speaks the protocol, and answers requests with `respond`. */
function impostor(respond: (sentAt: number) => ClockMessage | undefined): Plugin {
  return {
    name: 'impostor',
    setup(context) {
      context.mount(CLOCK_PROTOCOL, (env) => ({
        start() {},
        onTimer() {},
        onEvent() {},
        onMessage(from: PeerId, { sentAt }: ClockMessage) {
          const response = respond(sentAt)
          if (response !== undefined) env.send(from, response, 'datagram')
        },
      }))
      return {}
    },
  }
}

describe('cluster time', () => {
  it('is the median clock, although a minority is hours off', async () => {
    const { net, nodes } = await start([HOUR, 2 * HOUR, 0, 100, 300])
    await agree(net, nodes, 300)
    expect(nodes.map((node) => node.findings().some(({ code }) => code === 'ERR_CLOCK_SKEW'))).toEqual([
      true,
      true,
      false,
      false,
      false,
    ])
  })

  it('stays within its bound under asymmetric latency, jitter, loss and drift', async () => {
    const offsets = Array.from({ length: 12 }, (_, i) => ((i * 7) % 12) * 500)
    const latency = (from: number, to: number): number => (from < to ? 40 : 4)
    const { net, nodes } = await start(offsets, { references: 5 }, { latency, jitterMs: 20, loss: 0.05, driftPpm: 400 })
    const wallClock = (name: string): number => {
      const index = nodes.findIndex((node) => node.name === name)
      return (net.simulation.nodes[index]?.wallClockMs as number) + (offsets[index] as number)
    }
    let worstMs = 0
    for (let second = 0; second < 40; second++) {
      await net.advance(1000)
      for (const node of nodes) {
        const { timeMs, errorMs, references } = node.clock.read()
        const offMs = Math.abs(timeMs - (references.map(wallClock).sort((a, b) => a - b)[2] as number))
        expect(offMs).toBeLessThanOrEqual(errorMs)
        expect(errorMs).toBeLessThan(150)
        worstMs = Math.max(worstMs, offMs)
      }
    }
    expect(worstMs).toBeGreaterThan(10)
  })

  it('follows a step of the median, standing still for a small one and stepping back for a large one', async () => {
    const { net, nodes } = await start([-HOUR, 0, HOUR])
    const times: number[] = []
    net.setInterval(() => times.push(nodes[0].clock.now()), 10)
    net.jumpClock(nodes[1], -800)
    await agree(net, nodes, -800)
    expect(times).toEqual(times.toSorted((a, b) => a - b))
    net.jumpClock(nodes[1], -600_000)
    const elapsedFrom = net.now
    await agree(net, nodes, -600_800)
    expect(net.now - elapsedFrom).toBeLessThan(10_000)
  })

  it('is not moved by a step of its own clock or by a long pause', async () => {
    const { net, nodes } = await start([0, 100, 200, 300, 400])
    const node = nodes[4] as Node
    net.jumpClock(node, HOUR)
    expect(node.clock.now() - net.now).toBeCloseTo(200)
    expect(node.clock.read().errorMs).toBeGreaterThan(HOUR)
    await net.until(() => node.clock.read().errorMs < 20)
    net.pause(node)
    await net.advance(60_000)
    net.resume(node)
    expect(node.clock.now() - net.now).toBeCloseTo(200)
    await agree(net, nodes, 200)
  })

  it('survives a restart and the replacement of all nodes', async () => {
    const { net, nodes } = await start([0, 100, HOUR])
    nodes[2] = await net.restart(nodes[2])
    expect(nodes[2].clock.read()).toMatchObject({ errorMs: Number.POSITIVE_INFINITY, isSynchronized: false })
    await net.settle(nodes[2].clock.ready())
    expect(nodes[2].clock.now() - net.now).toBeCloseTo(100)
    for (const [i, clockOffsetMs] of [5000, -HOUR, 5200].entries()) {
      nodes[i] = await net.replace(nodes[i] as Node, { clockOffsetMs, join: nodes[(i + 1) % 3]?.address })
      await net.settle(nodes[i].ready())
    }
    await agree(net, nodes, 5000)
  })

  it('is extrapolated by an isolated node, and is common again after a partition', async () => {
    const { net, nodes } = await start([0, 100, 100, 100, HOUR], { minMembers: 3 })
    await agree(net, nodes, 100)
    const lone = nodes[4] as Node
    const heal = net.partition([lone], nodes.slice(0, 4))
    await net.until(() => lone.clock.read().references.length === 1, 600_000, 1000)
    expect(lone.clock.read().isSynchronized).toBe(false)
    expect(lone.clock.now() - net.now).toBeCloseTo(100)
    for (const node of nodes.slice(0, 4)) net.jumpClock(node, 9000)
    heal()
    await agree(net, nodes, 9100)
  })

  it('goes on without a reference that never responds', async () => {
    const { net, nodes } = await start([0, 100, 200])
    await net.createNode({ join: 'node-1', plugins: [impostor(() => undefined)] })
    await net.until(() => !nodes[0].clock.read().isSynchronized)
    await net.until(() => nodes[0].clock.read().isSynchronized)
    expect(nodes[0].clock.read().errorMs).toBeGreaterThan(50)
  })

  it('drops responses with invalid numbers', async () => {
    const { net, nodes } = await start([0, 0, 0])
    const respond = (sentAt: number) => ({
      tag: CLOCK_TAGS.response,
      sentAt,
      heldMs: 0,
      timeMs: Number.NaN,
      readings: [],
    })
    await net.createNode({ name: 'liar', join: 'node-1', plugins: [impostor(respond)] })
    await net.advance(1000)
    await expect(net.settle(nodes[0].clock.measure('liar', { timeoutMs: 1000 }))).rejects.toMatchObject({
      code: 'ERR_TIMEOUT',
    })
    expect(nodes[0].stats().dropped['ERR_MALFORMED']).toBeGreaterThan(0)
  })

  it('costs a node no more messages in a larger cluster', async () => {
    const perNode = async (size: number): Promise<number> => {
      const { net } = await start(new Array<number>(size).fill(0))
      await net.advance(2000)
      const before = net.counters.datagramsSent
      await net.advance(10_000)
      return (net.counters.datagramsSent - before) / size
    }
    expect(await perNode(40)).toBeLessThan(1.2 * (await perNode(5)))
  })
})

describe('waitUntil', () => {
  it('resolves on all nodes together, and follows a correction', async () => {
    const { net, nodes } = await start([-HOUR, 0, HOUR])
    const at = net.now + 30_000
    const starts = Promise.all(nodes.map((node) => node.clock.waitUntil(at).then(() => net.now)))
    net.jumpClock(nodes[1], 10_000)
    for (const time of await net.settle(starts)) expect(Math.abs(time - (at - 10_000))).toBeLessThan(3)
  })

  it('rejects on abort, on close, and if the node cannot join', async () => {
    const { net, nodes } = await start([0, 0, 0])
    const controller = new AbortController()
    const stray = await net.createNode({ join: '192.0.2.1:7946', plugins: [clock()] })
    const codes = Promise.all(
      [
        nodes[0].clock.waitUntil(100 * 24 * HOUR, { signal: controller.signal }),
        nodes[1].clock.waitUntil(HOUR),
        stray.clock.waitUntil(0, { timeoutMs: 3000 }),
      ].map((wait) => wait.catch((error: { code: string }) => error.code)),
    )
    await net.advance(2000)
    controller.abort()
    await net.settle(nodes[1].close())
    expect(await net.settle(codes)).toEqual(['ERR_ABORTED', 'ERR_CLOSED', 'ERR_TIMEOUT'])
  })
})

describe('measure', () => {
  it('is off by half of the asymmetry, within its bound', async () => {
    const { net, nodes } = await start([0, 700, 0], {}, { latency: 10 })
    net.addLatency(40, [nodes[0]], [nodes[1]])
    const { offsetMs, errorMs } = await net.settle(nodes[0].clock.measure('node-2'))
    expect([Math.round(offsetMs), Math.round(errorMs)]).toEqual([720, 32])
  })

  it('uses the fastest exchange with a slow member', async () => {
    const { net, nodes } = await start([0, 700, 0])
    net.block(nodes[1], 200)
    const { offsetMs, errorMs } = await net.settle(nodes[0].clock.measure('node-2'))
    expect([Math.round(offsetMs), Math.round(errorMs)]).toEqual([700, 7])
  })

  it('rejects for a member that is unknown or fails', async () => {
    const { net, nodes } = await start([0, 0, 0])
    net.crash(nodes[1])
    for (const name of ['unknown', 'node-1', 'node-2'])
      await expect(net.settle(nodes[0].clock.measure(name))).rejects.toMatchObject({ code: 'ERR_UNAVAILABLE' })
  })
})

it('rejects invalid options', () => {
  for (const options of [{ references: 32 }, { intervalMs: 0 }, { minMembers: 0.5 }, { unknown: 1 }])
    expect(() => clock(options as object)).toThrow(expect.objectContaining({ code: 'ERR_BAD_OPTION' }))
})
