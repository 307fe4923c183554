import { expect, it } from 'vitest'
import { virtualNetwork } from './virtual-network.ts'

it.each([40, (from: string) => (from === 'eu' ? 30 : 50)])(
  'delays traffic between regions only',
  async (regionLatencyMs) => {
    const net = virtualNetwork({ latency: 1, regionLatencyMs })
    const a = await net.createNode({ name: 'a', region: 'eu' })
    const roundTrips: number[] = []
    for (const region of ['eu', 'us', undefined]) {
      const peer = await net.createNode({ join: 'a', region })
      peer.handle('echo', () => '')
      await net.settle(peer.ready())
      await net.settle(a.request(peer.name, 'echo', '')) // opens the connection
      net.heal()
      const startedAt = net.now
      await net.settle(a.request(peer.name, 'echo', ''))
      roundTrips.push(Math.round((net.now - startedAt) / 10) * 10)
    }
    expect(roundTrips).toEqual([0, 80, 0])
  },
)

it('rejects a negative latency between regions', () => {
  expect(() => virtualNetwork({ regionLatencyMs: -1 })).toThrow('regionLatencyMs')
})
