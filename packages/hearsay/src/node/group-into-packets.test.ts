import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { type Message, PACKET, type Packet } from '../core/message.ts'
import { PLUMTREE_TAGS, SWIM_TAGS } from '../core/tags.ts'
import { groupIntoPackets } from './group-into-packets.ts'

const outgoing = fc.record({
  message: fc.record({ tag: fc.constantFrom<number>(PLUMTREE_TAGS.prune, SWIM_TAGS.nack) }),
  bytes: fc.integer({ min: 1, max: 1000 }),
})

function opened(messages: readonly Message[]): Message[] {
  return messages.flatMap((message) => (message.tag === PACKET ? (message as Packet).parts : [message]))
}

describe('groupIntoPackets', () => {
  it('preserves order and groups native messages up to the limits', () => {
    fc.assert(
      fc.property(fc.array(outgoing, { maxLength: 400 }), (all) => {
        const packets = groupIntoPackets(all)
        expect(opened(packets)).toEqual(all.map(({ message }) => message))
        const shared = packets.filter(({ tag }) => tag === PACKET) as Packet[]
        expect(Math.max(0, ...shared.map(({ parts }) => parts.length))).toBeLessThanOrEqual(127)
        const isOwn = (i: number): boolean => all[i]?.message.tag === PLUMTREE_TAGS.prune
        const runs = all.filter((_, i) => isOwn(i) && !isOwn(i - 1)).length
        const bytes = all.reduce((sum, each) => sum + each.bytes, 0)
        expect(shared.length).toBeLessThanOrEqual(runs + all.length / 127 + bytes / 60_000)
      }),
    )
  })

  it('starts a new packet at the size limit', () => {
    const all = [40_000, 20_000, 20_000, 60_000].map((bytes) => ({ message: { tag: PLUMTREE_TAGS.prune }, bytes }))
    expect(groupIntoPackets(all).map((packet) => (packet as Packet).parts.length)).toEqual([2, 1, 1])
  })
})
