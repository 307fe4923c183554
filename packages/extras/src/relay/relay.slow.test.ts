import { describe, expect, it } from 'vitest'
import { pluginCluster, text, thrownCode } from '../../../../test/support/plugin-cluster.ts'
import { relay, type RelayApi, type RelayPluginOptions } from './index.ts'

function collect(node: RelayApi): string[] {
  const received: string[] = []
  node.relay.on('item', ({ payload }) => received.push(`${text(payload)}`))
  node.relay.on('batch', ({ header, items }) => received.push(`${text(header)}: ${items.map(text).join()}`))
  return received
}

describe('the relay plugin', () => {
  it.each<RelayPluginOptions>([{}, { reconcileMs: 200 }, { stem: true }, { batchPush: 'root' }])(
    'delivers items and batches once to each member with the plugin despite loss, with %j',
    async (options) => {
      const { net, nodes } = await pluginCluster(relay(options), 12, 0.05)
      const received = nodes.map(collect)
      await net.settle(nodes[0].relay.publish('a'))
      await net.until(() => received.every(({ length }) => length === 1))
      await net.settle(nodes[1].relay.publishBatch('block', ['a', 'b']))
      await net.advance(3000)
      expect(received).toEqual(nodes.map(() => ['a', 'block: a,b']))
      expect(nodes[0].stats().relay.stems.forwarded).toBe(options.stem === true ? 1 : 0)
    },
  )

  it('sends each payload to each member once, and rebuilds a batch from the items received', async () => {
    const { net, nodes } = await pluginCluster(relay())
    const items = Array.from({ length: 20 }, (_, i) => new Uint8Array(20_000).fill(i))
    for (const item of items) await net.settle(nodes[0].relay.publish(item))
    await net.advance(3000)
    expect(nodes.reduce((sum, node) => sum + node.stats().relay.items.payloads, 0)).toBe(40)
    const batches = nodes[1].relay.batches()
    const id = await net.settle(nodes[0].relay.publishBatch('', items))
    expect((await net.settle(batches.next())).value.id).toBe(id)
    expect(nodes[1].stats().relay.batches).toMatchObject({ reconstructed: 1, withMissing: 0 })
  })

  it('rebuilds a batch from preloaded items, which it neither announces nor emits', async () => {
    const { net, nodes } = await pluginCluster(relay({ batch: { maxPrefilledBytes: 0 } }))
    const received = nodes.map(collect)
    for (const item of ['a', 'b']) nodes[1].relay.preload(item)
    await net.advance(2000)
    await net.settle(nodes[0].relay.publishBatch('block', ['a', 'b']))
    await net.advance(2000)
    expect(received).toEqual(nodes.map(() => ['block: a,b']))
    expect(nodes[1].stats().relay.batches).toMatchObject({ reconstructed: 1, withMissing: 0 })
    expect(nodes[2].stats().relay.batches).toMatchObject({ reconstructed: 0, withMissing: 1 })
    await net.settle(nodes[1].close())
    expect(thrownCode(() => nodes[1].relay.preload('c'))).toBe('ERR_CLOSED')
  })

  it.each(['compact', 'root'] as const)(
    'checks a batch with invalid items once, and still accepts its header with valid ones, with batchPush: %s',
    async (batchPush) => {
      let checks = 0
      const validateBatchItems = (header: Uint8Array, items: readonly Uint8Array[]): boolean => {
        checks++
        return text(header) === items.map(text).join('')
      }
      const { net, nodes } = await pluginCluster(relay({ validateBatchItems, batchPush }))
      const received = [nodes[1], nodes[2]].map(collect)
      await net.settle(nodes[0].relay.publishBatch('ab', ['a', 'forged']))
      await net.advance(70_000)
      await net.settle(nodes[0].relay.publishBatch('ab', ['a', 'b']))
      await net.advance(2000)
      expect([received, checks]).toEqual([[['ab: a,b'], ['ab: a,b']], 4])
      expect(nodes[1].stats().relay.batches.rejected).toBe(1)
    },
  )

  it('delivers what was published just before a graceful leave', async () => {
    const { net, nodes } = await pluginCluster(relay())
    const received = collect(nodes[1])
    await net.settle(Promise.all([nodes[0].relay.publish('last'), nodes[0].relay.publishBatch('block', ['other'])]))
    await net.settle(nodes[0].leave())
    expect(received.sort()).toEqual(['block: other', 'last'])
  })

  it('paces a burst that is larger than what a node retains', async () => {
    const { net, nodes } = await pluginCluster(relay({ maxPayloadBytes: 1000, maxRetainedBytes: 20_000 }))
    const received = collect(nodes[1])
    await net.settle(Promise.all(Array.from({ length: 60 }, () => nodes[0].relay.publish(new Uint8Array(1000)))))
    await net.until(() => received.length === 60)
  })

  it('delivers an item and a batch of the largest size', async () => {
    const { net, nodes } = await pluginCluster(relay())
    const items = nodes[1].relay.items()
    const batches = nodes[1].relay.batches()
    const large = [0, 1, 2, 3, 4].map((i) => new Uint8Array(1_048_576).fill(i))
    const ids = [nodes[0].relay.publish(large[0] as Uint8Array), nodes[0].relay.publishBatch('', large.slice(1))]
    const arrived = await net.settle(Promise.all([items.next(), batches.next()]))
    expect(arrived.map(({ value }) => value.id)).toEqual(await net.settle(Promise.all(ids)))
  })

  it('catches up a late joiner and a restarted member', async () => {
    const { net, nodes, add } = await pluginCluster(relay())
    await net.settle(nodes[2].leave())
    await net.settle(nodes[0].relay.publish('a'))
    await net.settle(nodes[0].relay.publishBatch('block', ['b']))
    const received = [collect(await add('late')), collect(await add('n2'))]
    await net.advance(10_000)
    expect(received.map((list) => list.toSorted())).toEqual(received.map(() => ['a', 'block: b']))
  })

  it.each([false, true])('neither delivers nor relays what fails validation, with stem: %s', async (hasStem) => {
    const validate = (bytes: Uint8Array): boolean => JSON.parse(text(bytes) ?? '') === 1
    const stem = hasStem && { fluffProbability: 1, embargoMinMs: 500, embargoMeanMs: 0 }
    const { net, nodes } = await pluginCluster(relay({ validate, validateBatch: validate, stem }))
    const warnings: string[] = []
    nodes[1].on('warning', ({ code }) => warnings.push(code))
    const received = [nodes[1], nodes[2]].map(collect)
    for (const payload of ['1', '2', '{']) {
      await net.settle(nodes[0].relay.publish(payload))
      await net.settle(nodes[0].relay.publishBatch(payload, []))
    }
    await net.advance(5000)
    expect(received.map((list) => list.toSorted())).toEqual(received.map(() => ['1', '1: ']))
    expect(warnings).toEqual(['ERR_CALLBACK'])
  })

  it('rejects bad options and arguments', async () => {
    const bad = [
      { stems: true },
      { stem: 1 },
      { batchPush: 'all' },
      { batch: { maxBatchBytes: 2 ** 23 } },
      { validate: 1 },
      { validateBatchItems: 1 },
    ]
    for (const options of bad) expect(thrownCode(() => relay(options as never))).toBe('ERR_BAD_OPTION')
    const { nodes } = await pluginCluster(relay({ maxPayloadBytes: 2, batch: { maxItems: 1 } }))
    await expect(nodes[0].relay.publish('abc')).rejects.toMatchObject({ code: 'ERR_TOO_LARGE' })
    await expect(nodes[0].relay.publishBatch('', ['a', 'b'])).rejects.toMatchObject({ code: 'ERR_TOO_LARGE' })
    await expect(nodes[0].relay.publishBatch('', 'a' as never)).rejects.toMatchObject({ code: 'ERR_BAD_OPTION' })
  })
})
