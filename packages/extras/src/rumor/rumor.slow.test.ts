import { describe, expect, it } from 'vitest'
import { pluginCluster, text, thrownCode } from '../../../../test/support/plugin-cluster.ts'
import { rumor, type RumorApi, type RumorPluginOptions } from './index.ts'

function collect({ rumor: rumors }: RumorApi): (string | undefined)[] {
  const received: (string | undefined)[] = []
  rumors.on('message', ({ payload }) => received.push(text(payload)))
  return received
}

describe('the rumor plugin', () => {
  it.each<RumorPluginOptions>([
    {},
    { mode: 'push', k: 8 },
    { mode: 'pull', k: 8 },
    { stop: 'blind-coin', k: 30 },
    { stop: 'blind-counter', k: 10 },
    { stop: 'feedback-coin', k: 20 },
    { stop: 'median-counter' },
    { stop: 'no-end', bodies: 'at-once' },
    { stop: 'infect-and-die', mode: 'push', fanout: 4 },
  ])('delivers once to each member with the plugin despite loss, with %j', async (options) => {
    const { net, nodes } = await pluginCluster(rumor(options), 5, 0.05)
    const received = nodes.map(collect)
    await net.settle(nodes[0].rumor.publish('hello'))
    await net.advance(5000)
    expect(received).toEqual(nodes.map(() => ['hello']))
  })

  it('names the sender, delivers large payloads and ends iterators on close', async () => {
    const { net, nodes } = await pluginCluster(rumor({ maxPayloadBytes: 1_048_576 }))
    const iterator = nodes[1].rumor.messages()
    const id = await net.settle(nodes[0].rumor.publish(new Uint8Array(1_048_576)))
    const { value } = await net.settle(iterator.next())
    expect([value.id, value.payload.length, value.via]).toEqual([id, 1_048_576, value.hops === 1 ? 'n0' : 'n2'])
    await net.settle(nodes[1].close())
    expect((await iterator.next()).done).toBe(true)
  })

  it('makes a burst wait instead of losing it, and counts what a slow iterator drops', async () => {
    const { net, nodes } = await pluginCluster(rumor())
    const received = collect(nodes[1])
    nodes[1].rumor.messages({ limit: 100 })
    const burst = Promise.all(Array.from({ length: 300 }, (_, i) => nodes[0].rumor.publish(`${i}`)))
    expect(nodes[0].stats().rumor.active).toBe(64)
    await net.settle(burst)
    await net.until(() => received.length === 300)
    expect(nodes[1].stats().dropped).toMatchObject({ ERR_SLOW_CONSUMER: 200 })
  })

  it('rejects a waiting publish when it is aborted or the node closes', async () => {
    const { net, nodes } = await pluginCluster(rumor({ maxActive: 1, stop: 'no-end' }))
    const controller = new AbortController()
    await net.settle(nodes[0].rumor.publish('first'))
    const closed = nodes[0].rumor.publish('second').catch((error: unknown) => error)
    const aborted = nodes[0].rumor.publish('third', { signal: controller.signal })
    controller.abort()
    await expect(aborted).rejects.toMatchObject({ code: 'ERR_ABORTED' })
    await net.settle(nodes[0].close())
    expect(await closed).toMatchObject({ code: 'ERR_CLOSED' })
  })

  it('includes a late joiner and a restarted member', async () => {
    const { net, nodes, add } = await pluginCluster(rumor())
    await net.settle(nodes[2].leave())
    const late = await add('late')
    const restarted = await add('n2')
    const received = [nodes[0], late].map(collect)
    await net.advance(5000)
    await net.settle(restarted.rumor.publish('back'))
    await net.advance(5000)
    expect(received).toEqual([['back'], ['back']])
  })

  it('prefers members by weight, and warns if the function throws', async () => {
    const weight = ({ name }: { name: string }): number => {
      if (name === 'n2') throw new Error('no zone')
      return 1
    }
    const { net, nodes } = await pluginCluster(rumor({ weight, uniformShare: 0, mode: 'push' }))
    const warnings: string[] = []
    nodes[0].on('warning', ({ code }) => warnings.push(code))
    const received = nodes.map(collect)
    await net.settle(nodes[0].rumor.publish('near'))
    await net.advance(5000)
    expect([received, warnings]).toEqual([[['near'], ['near'], []], ['ERR_CALLBACK']])
  })

  it.each<RumorPluginOptions>([{}, { stop: 'infect-and-die', mode: 'push', fanout: 4 }])(
    'delivers but does not spread what `forward` declines, and spreads if it throws, with %j',
    async (options) => {
      const forward = (payload: Uint8Array): boolean => {
        if (text(payload) === 'odd') throw new Error('unreadable')
        return false
      }
      const { net, nodes } = await pluginCluster(rumor({ ...options, forward, k: 20 }), 5)
      const warnings: string[] = []
      nodes[1].on('warning', ({ code }) => warnings.push(code))
      const received = nodes.map(collect)
      const senders = (): number => nodes.filter((node) => node.stats().rumor.transmissions > 0).length
      await net.settle(nodes[0].rumor.publish('local'))
      await net.advance(5000)
      expect([received, senders()]).toEqual([nodes.map(() => ['local']), 1])
      await net.settle(nodes[0].rumor.publish('odd'))
      await net.advance(5000)
      expect([warnings, senders()]).toEqual([['ERR_CALLBACK'], 5])
    },
  )

  it('rejects bad options and payloads', async () => {
    const bad = [
      { mode: 'shout' },
      { wieght: 1 },
      { weight: 1 },
      { forward: true },
      { uniformShare: 2 },
      { maxPayloadBytes: 2 ** 21 },
    ]
    for (const options of bad) expect(thrownCode(() => rumor(options as never))).toBe('ERR_BAD_OPTION')
    const { nodes } = await pluginCluster(rumor())
    await expect(nodes[0].rumor.publish(new Uint8Array(65_537))).rejects.toMatchObject({ code: 'ERR_TOO_LARGE' })
    await expect(nodes[0].rumor.publish(1 as never)).rejects.toMatchObject({ code: 'ERR_BAD_OPTION' })
  })
})
