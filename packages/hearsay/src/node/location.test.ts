import { describe, expect, it } from 'vitest'
import type { PeerId } from '../core/env.ts'
import { defineProtocol } from '../core/protocol.ts'
import { virtualNetwork } from '../testing/index.ts'
import type { PluginContext } from './plugin.ts'

const PROTOCOL = defineProtocol({ name: 'locator', id: 1000, version: 1, tags: {}, codecs: {} })
const locator = {
  name: 'locator',
  setup(context: PluginContext) {
    const { peers } = context.mount(PROTOCOL, () => ({ start() {}, onMessage() {}, onTimer() {}, onEvent() {} }))
    return { locate: (name: string) => peers.locationOf(context.membership.peerOf(name) ?? (99 as PeerId)) }
  },
}

describe('the region and zone of a member', () => {
  it('reach applications and protocols, and are not affected by tags', async () => {
    const net = virtualNetwork()
    const a = await net.createNode({ name: 'a', region: 'eu', zone: 'eu-1', plugins: [locator] })
    await net.createNode({ name: 'b', join: 'a', zone: 'rack_7' })
    const c = await net.createNode({ name: 'c', join: 'a', plugins: [locator] })
    await net.until(() => a.members().length === 3 && c.members().length === 3)
    a.setTags({ region: 'us' })
    await net.until(() => c.member('a')?.tags['region'] === 'us')
    for (const node of [a, c]) {
      expect(node.members()).toMatchObject([
        { region: 'eu', zone: 'eu-1' },
        { region: undefined, zone: 'rack_7' },
        { region: undefined, zone: undefined },
      ])
      expect(['a', 'b', 'c', 'unknown'].map(node.locate)).toEqual([
        { region: 'eu', zone: 'eu-1' },
        { region: '', zone: 'rack_7' },
        { region: '', zone: '' },
        { region: '', zone: '' },
      ])
    }
    await net.restart(a, { region: 'us', zone: undefined, join: 'c' })
    await net.until(() => c.member('a')?.region === 'us')
    expect(c.locate('a')).toEqual({ region: 'us', zone: '' })
  })

  it('do not count against the limit for tags', async () => {
    const net = virtualNetwork()
    const tags = { x: 'x'.repeat(505) }
    const a = await net.createNode({ name: 'a', region: 'r'.repeat(63), zone: 'z'.repeat(63), tags })
    const b = await net.createNode({ name: 'b', join: 'a' })
    await net.settle(b.ready())
    expect(b.member('a')).toMatchObject({ region: 'r'.repeat(63), zone: 'z'.repeat(63), tags })
    expect(() => a.setTags({ x: 'x'.repeat(506) })).toThrow('tags are 513 bytes, the limit is 512')
  })

  it.each(['eu west', 'x'.repeat(64), 'zürich', 'eu\n', 7])('cannot be %j', async (name) => {
    for (const option of ['region', 'zone']) {
      const error = { code: 'ERR_BAD_OPTION', message: expect.stringContaining(option) }
      await expect(virtualNetwork().createNode({ [option]: name })).rejects.toMatchObject(error)
    }
  })
})
