import { describe, expect, it } from 'vitest'
import { clusterOf } from '../../../../test/support/virtual-cluster.ts'
import { decodeUtf8 } from '../base/utf8.ts'
import { virtualNetwork } from '../testing/index.ts'
import type { HearsayNode } from './hearsay-node.ts'

type Hear = (message: { readonly payload: Uint8Array }) => void

/** Says "first" in a Buffer, which is then used for something else. */
function sayAndOverwrite(say: (payload: Buffer) => unknown): void {
  const payload = Buffer.from('first')
  say(payload)
  payload.write('other')
}

async function heardOf(talk: (a: HearsayNode, b: HearsayNode, hear: Hear) => unknown): Promise<string[]> {
  const net = virtualNetwork()
  const [a, b] = (await clusterOf(net, 2)) as [HearsayNode, HearsayNode]
  const heard: Uint8Array[] = []
  await net.settle(Promise.resolve(talk(a, b, ({ payload }) => heard.push(payload))))
  await net.advance(5000)
  return heard.map((payload) => decodeUtf8(payload))
}

describe('a Buffer that its owner writes to after the call', () => {
  it('is the event that it was', async () => {
    const heard = await heardOf((a, b, hear) => {
      for (const node of [a, b]) node.on('event', hear)
      sayAndOverwrite((payload) => a.sendEvent('deploy', payload))
    })
    expect(heard).toEqual(['first', 'first'])
  })

  it('is the query that it was', async () => {
    const heard = await heardOf((a, b, hear) => {
      for (const node of [a, b]) node.on('query', hear)
      sayAndOverwrite((payload) => a.query('up', payload))
    })
    expect(heard).toEqual(['first', 'first'])
  })

  it('is the message that it was, whether it leaves at once or waits for a slow reader', async () => {
    const heard = await heardOf(async (a, b, hear) => {
      b.topic('t').on('message', hear)
      const topic = a.topic('t', { slow: 'block', limit: 2 })
      const reader = topic.messages()
      for (let i = 0; i < 3; i++) sayAndOverwrite((payload) => topic.publish(payload))
      expect(a.stats().broadcasts?.blocked).toBe(1)
      for (let i = 0; i < 3; i++) await reader.next()
    })
    expect(heard).toEqual(['first', 'first', 'first'])
  })
})
