import { describe, expect, it } from 'vitest'
import { pluginCluster, text, thrownCode } from '../../../../test/support/plugin-cluster.ts'
import { gossipsub, type GossipsubApi, type GossipsubSubscribeOptions } from './index.ts'

function collect(node: GossipsubApi, options?: GossipsubSubscribeOptions): string[] {
  const received: string[] = []
  node.gossipsub
    .subscribe('t', options)
    .on('message', ({ from, payload }) => received.push(`${from}: ${text(payload)}`))
  return received
}

describe('the gossipsub plugin', () => {
  it.each([{}, { floodPublish: false }, { lazyMesh: true }])('delivers once despite loss, with %j', async (modes) => {
    const { net, nodes } = await pluginCluster(gossipsub({ d: 2, dLow: 2, dHigh: 3, dScore: 1, ...modes }), 8, 0.05)
    const received = nodes.slice(1).map((node) => collect(node))
    await net.advance(3000)
    expect(nodes[0].gossipsub.subscribers('t')).toEqual(['n1', 'n2', 'n3', 'n4', 'n5', 'n6', 'n7'])
    expect(nodes[1].gossipsub.mesh('t').length).toBeGreaterThan(0)
    await net.settle(nodes[0].gossipsub.publish('t', 'same'))
    await net.settle(nodes[1].gossipsub.publish('t', 'same'))
    await net.advance(5000)
    expect(received.map((messages) => messages.toSorted())).toEqual(received.map(() => ['n0: same', 'n1: same']))
  })

  it('delivers a burst of large messages', async () => {
    const { net, nodes } = await pluginCluster(gossipsub())
    let bytes = 0
    nodes[1].gossipsub.subscribe('t').on('message', ({ payload }) => (bytes += payload.length))
    await net.advance(1000)
    for (let i = 0; i < 20; i++) await net.settle(nodes[0].gossipsub.publish('t', new Uint8Array(1_048_576)))
    await net.until(() => bytes === 20 * 1_048_576)
  })

  it('queues a message for a late joiner, and includes a restarted member', async () => {
    const { net, nodes, add } = await pluginCluster(gossipsub())
    expect(await net.settle(nodes[0].gossipsub.publish('t', 'early'))).toMatchObject({ sentTo: 0, isQueued: true })
    const received = collect(await add('late'))
    await net.until(() => received.length === 1)
    await net.settle(nodes[0].leave())
    const restarted = await add('n0')
    await net.until(() => restarted.gossipsub.subscribers('t').length === 1, 10_000)
    await net.settle(restarted.gossipsub.publish('t', 'back'))
    await net.advance(1000)
    expect(received).toEqual(['n0: early', 'n0: back'])
  })

  it('exchanges subscriptions again after a partition', async () => {
    const { net, nodes } = await pluginCluster(gossipsub({ refreshTicks: 0 }))
    collect(nodes[1])
    net.pause(nodes[1])
    await net.until(() => nodes[0].member('n1')?.status === 'failed')
    expect(nodes[0].gossipsub.subscribers('t')).toEqual([])
    net.resume(nodes[1])
    await net.until(() => nodes[0].gossipsub.subscribers('t').length === 1, 120_000)
  })

  it('penalizes rejected messages but not ignored ones, and then ignores the sender', async () => {
    const { net, nodes } = await pluginCluster(gossipsub())
    const received = collect(nodes[0], { validate: async ({ payload }) => text(payload) as 'accept' })
    await net.advance(1000)
    for (const verdict of ['ignore', 'accept']) await net.settle(nodes[1].gossipsub.publish('t', verdict))
    for (let i = 0; i < 5; i++) await net.settle(nodes[2].gossipsub.publish('t', 'reject'))
    await net.advance(1000)
    await net.settle(nodes[2].gossipsub.publish('t', 'accept'))
    await net.advance(1000)
    const scores = nodes[0].gossipsub.scores()
    expect([received, [...scores.keys()].sort()]).toEqual([['n1: accept'], ['n1', 'n2']])
    expect(scores.get('n1')).toBeGreaterThanOrEqual(0)
    expect(scores.get('n2')).toBeLessThan(-80)
    expect(nodes[0].stats().gossipsub).toMatchObject({ invalid: 5, graylisted: 1 })
  })

  it.each<[string, () => Promise<never>]>([
    ['throws', () => JSON.parse('{') as never],
    ['hangs', () => new Promise(() => {})],
    ['returns no verdict', () => true as never],
  ])('ignores a message and warns if the validator %s', async (_name, validate) => {
    const { net, nodes } = await pluginCluster(gossipsub())
    const warnings: string[] = []
    nodes[0].on('warning', ({ code }) => warnings.push(code))
    const received = collect(nodes[0], { validate })
    await net.settle(nodes[1].gossipsub.publish('t', 'x'))
    await net.advance(7000)
    expect([received, warnings, nodes[0].gossipsub.scores().get('n1')]).toEqual([[], ['ERR_CALLBACK'], 0])
  })

  it("validates the node's own messages before it delivers them", async () => {
    const { net, nodes } = await pluginCluster(gossipsub())
    const received = collect(nodes[0], { validate: ({ payload }) => text(payload) as 'accept' })
    for (const verdict of ['reject', 'ignore', 'accept']) await net.settle(nodes[0].gossipsub.publish('t', verdict))
    await net.advance(1000)
    expect(received).toEqual(['n0: accept'])
  })

  it("adds the application's score", async () => {
    const { nodes } = await pluginCluster(gossipsub({ memberScore: ({ name }) => (name === 'n1' ? -1 : 2) }))
    expect(Object.fromEntries(nodes[0].gossipsub.scores())).toEqual({ n1: -10, n2: 20 })
  })

  it('unsubscribes when the signal is aborted or the node closes', async () => {
    const { net, nodes } = await pluginCluster(gossipsub())
    const controller = new AbortController()
    const iterator = nodes[1].gossipsub.subscribe('t', { signal: controller.signal }).messages()
    await net.until(() => nodes[0].gossipsub.subscribers('t').length === 1)
    controller.abort()
    expect((await iterator.next()).done).toBe(true)
    await net.until(() => nodes[0].gossipsub.subscribers('t').length === 0)
    const again = nodes[1].gossipsub.subscribe('t')
    await net.settle(nodes[1].close())
    expect([again.isClosed, thrownCode(() => nodes[1].gossipsub.subscribe('u'))]).toEqual([true, 'ERR_CLOSED'])
  })

  it('rejects bad options and arguments', async () => {
    const bad = [
      { d: 0 },
      { lazymesh: true },
      { lazyMesh: 1 },
      { maxMessageBytes: 2 ** 22 },
      { topicScores: { t: { x: 1 } } },
    ]
    for (const options of bad) expect(thrownCode(() => gossipsub(options as never))).toBe('ERR_BAD_OPTION')
    const { nodes } = await pluginCluster(gossipsub({ maxMessageBytes: 4 }))
    const api = nodes[0].gossipsub
    api.subscribe('t')
    expect(['t', ''].map((topic) => thrownCode(() => api.subscribe(topic)))).toEqual(['ERR_BUSY', 'ERR_BAD_OPTION'])
    await expect(api.publish('t', 'large')).rejects.toMatchObject({ code: 'ERR_TOO_LARGE' })
    await expect(api.publish('t', '', { signal: AbortSignal.abort() })).rejects.toMatchObject({ code: 'ERR_ABORTED' })
  })
})
