import { setImmediate as turn } from 'node:timers/promises'
import { expect, it } from 'vitest'
import type { Message } from '../core/message.ts'
import { SWIM_TAGS } from '../core/tags.ts'
import { WriteBatcher } from './write-batcher.ts'

it('encodes a batch once per event loop turn and then evicts it', async () => {
  const encoded: Message[] = []
  const batcher = new WriteBatcher((message) => {
    encoded.push(message)
    return Uint8Array.of(message.tag, encoded.length)
  })
  const [a, b] = [0, 1].map(() => ({ message: { tag: SWIM_TAGS.nack }, bytes: 2 })) as [never, never]
  const first = batcher.of([a, b])
  expect([first.packets, ...first.bytes]).toEqual([2, 0, 0, 0, 2, SWIM_TAGS.nack, 1, 0, 0, 0, 2, SWIM_TAGS.nack, 2])
  expect(batcher.of([b])).not.toBe(first)
  expect(batcher.of([b, a])).not.toBe(first)
  expect(batcher.of([a, b])).toBe(first)
  expect(encoded).toHaveLength(5)
  await turn()
  await turn()
  expect(batcher.of([a, b])).not.toBe(first)
})
