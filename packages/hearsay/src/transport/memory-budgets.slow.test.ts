import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { rawMessages } from '../../../../test/support/raw-messages.ts'
import { virtualNetwork } from '../testing/index.ts'
import type { Outgoing } from './frames.ts'
import { ReceiveBudget, SendBudget } from './memory-budgets.ts'

const MIB = 2 ** 20

describe('ReceiveBudget', () => {
  it('serves all peers without a deadlock, and exceeds the limit by at most one peer', () => {
    const sizes = fc.array(fc.integer({ min: 1, max: 16 * MIB }), { minLength: 1, maxLength: 4 })
    fc.assert(
      fc.property(fc.array(sizes, { minLength: 100, maxLength: 150 }), (plans) => {
        const budget = new ReceiveBudget()
        // each peer starts all of its messages before it finishes any
        const peers = plans.map((plan) => ({ needed: 0, granted: 0, onGranted() {}, plan: [...plan], bytes: 0 }))
        const isBusy = (peer: (typeof peers)[number]): boolean => peer.plan.length > 0 || peer.bytes > 0
        let peak = 0
        while (peers.some(isBusy)) {
          const readable = peers.filter((peer) => isBusy(peer) && peer.needed <= peer.granted)
          expect(readable.length).toBeGreaterThan(0)
          for (const peer of readable) {
            peer.bytes = peer.plan.length > 0 ? peer.bytes + (peer.plan.pop() as number) : 0
            budget.request(peer, peer.bytes)
            peak = Math.max(
              peak,
              peers.reduce((sum, { granted }) => sum + granted, 0),
            )
          }
        }
        expect(peak).toBeLessThanOrEqual((256 + 64) * MIB)
        expect(budget.isContended).toBe(false)
      }),
      { numRuns: 20, seed: 1 },
    )
  })
})

describe('SendBudget', () => {
  const message = (size: number): Outgoing => ({
    message: { tag: 0 },
    queue: 1,
    size,
    bytes: new Uint8Array(0),
    queues: 0,
  })

  it('counts a shared message once, and always admits small messages for peers that keep up', () => {
    const budget = new SendBudget()
    const shared = message(16 * MIB)
    for (let peer = 0; peer < 1000; peer++) budget.add(shared)
    let admitted = 0
    for (; budget.admits(message(16 * MIB), 0); admitted++) budget.add(message(16 * MIB))
    expect(admitted).toBe(30)
    budget.add(message(16 * MIB))
    expect([budget.admits(message(1000), 0), budget.admits(message(1000), MIB)]).toEqual([true, false])
    for (let peer = 0; peer < 1000; peer++) budget.remove(shared)
    expect(budget.admits(message(1000), MIB)).toBe(true)
  })
})

describe('a node that receives more large messages than fit in its memory', () => {
  it('makes their senders wait, and disconnects those that hold memory without finishing', async () => {
    const net = virtualNetwork({ latency: 1 })
    const [sink, ...senders] = await net.createCluster(8, { broadcasts: false, plugins: [rawMessages(64 * MIB)] })
    if (sink === undefined) throw new Error('no cluster')
    const stalled = senders.slice(0, 4)
    const [large, other, small] = senders.slice(4)
    const body = new Uint8Array(63 * MIB).fill(7)
    for (const node of stalled) node.raw.send(sink.name, { body })
    await net.advance(20)
    net.drop('tcp', stalled)
    large?.raw.send(sink.name, { id: 1, body: body.subarray(0, 16 * MIB) })
    other?.raw.send(sink.name, { id: 2, body: body.subarray(0, 8 * MIB) })
    small?.raw.send(sink.name, { id: 3, body: body.subarray(0, 100_000) })
    await net.advance(5000)
    expect(sink.raw.received.map(({ id }) => id)).toEqual([3])
    await net.until(() => sink.raw.received.length === 3, 15_000, 100)
    const isIntact = ({ body: bytes }: { body: Uint8Array }) =>
      Buffer.from(bytes).equals(body.subarray(0, bytes.length))
    expect(sink.raw.received.every(isIntact)).toBe(true)
    expect([large?.raw.events, other?.raw.events]).toEqual([[], []])
    expect(sink.stats().dropped['ERR_OVERLOADED']).toBeGreaterThan(0)
  })
})
