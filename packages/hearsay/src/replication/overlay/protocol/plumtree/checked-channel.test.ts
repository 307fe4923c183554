import { describe, expect, it } from 'vitest'
import { checkedChannel, type GossipChannel } from './checked-channel.ts'

describe('checkedChannel', () => {
  it('accepts the known channels, defaults to datagram, and rejects others', () => {
    expect(checkedChannel('tree')).toBe('datagram')
    for (const channel of ['datagram', 'stream', 'connection'] as const)
      expect(checkedChannel('tree', channel)).toBe(channel)
    expect(() => checkedChannel('tree', 'pigeon' as GossipChannel)).toThrow('tree.channel is pigeon')
  })
})
