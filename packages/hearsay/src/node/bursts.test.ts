import { setImmediate as turn } from 'node:timers/promises'
import { expect, it } from 'vitest'
import type { Message } from '../core/message.ts'
import { SWIM_TAGS } from '../core/tags.ts'
import { Bursts } from './bursts.ts'

it('what several links send in the same turn is encoded once, and forgotten after it', async () => {
  const encoded: Message[] = []
  const bursts = new Bursts((message) => {
    encoded.push(message)
    return Uint8Array.of(message.tag, encoded.length)
  })
  const [a, b] = [0, 1].map(() => ({ message: { tag: SWIM_TAGS.nack }, bytes: 2 })) as [never, never]
  const first = bursts.of([a, b])
  expect([first.packets, ...first.bytes]).toEqual([2, 0, 0, 0, 2, SWIM_TAGS.nack, 1, 0, 0, 0, 2, SWIM_TAGS.nack, 2])
  expect(bursts.of([b])).not.toBe(first)
  expect(bursts.of([b, a])).not.toBe(first)
  expect(bursts.of([a, b])).toBe(first)
  expect(encoded).toHaveLength(5)
  await turn()
  await turn()
  expect(bursts.of([a, b])).not.toBe(first)
})
