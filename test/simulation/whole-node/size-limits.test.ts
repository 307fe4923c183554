import { once } from 'node:events'
import { describe, expect, it } from 'vitest'
import type { HearsayNode, TopicMessage } from '../../../packages/hearsay/src/index.ts'
import { virtualNetwork } from '../../../packages/hearsay/src/testing/index.ts'

const MIB = 1024 * 1024

/** Returns the longest text that `send` accepts. Every longer one must be rejected as too large. */
function longestAccepted(send: (text: string) => void): string {
  for (let length = 513; ; length--) {
    try {
      send('x'.repeat(length))
      return 'x'.repeat(length)
    } catch (error) {
      expect(error).toMatchObject({ code: expect.stringMatching(/TOO_LARGE$/) as string })
    }
  }
}

describe('the documented size limits', () => {
  it('admit the largest tags, user event and topic message, and reject one more byte', async () => {
    const net = virtualNetwork()
    const [a, b] = (await net.createCluster(2)) as [HearsayNode, HearsayNode]

    const tag = longestAccepted((text) => a.setTags({ k: text }))
    await net.until(() => b.member(a.name)?.tags['k'] === tag)

    const events: number[] = []
    b.on('event', ({ payload }) => events.push(payload.length))
    const event = longestAccepted((text) => a.sendEvent('e', text))
    await net.until(() => events.includes(event.length))
    for (const { length } of [tag, event]) expect(length > 400 && length < 512).toBe(true) // the rest is encoding

    const received = once(b.topic('t'), 'message') as Promise<[TopicMessage]>
    await expect(a.topic('t').publish(new Uint8Array(16 * MIB + 1))).rejects.toMatchObject({ code: 'ERR_TOO_LARGE' })
    await net.settle(a.topic('t').publish(new Uint8Array(16 * MIB)))
    expect((await net.settle(received))[0].payload.length).toBe(16 * MIB)
  })
})
