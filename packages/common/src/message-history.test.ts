import { describe, expect, it } from 'vitest'
import { MessageHistory } from './message-history.ts'

const bytes = (length: number): Uint8Array => new Uint8Array(length)

describe('MessageHistory', () => {
  it('stores ids and payloads until the TTL expires', () => {
    const history = new MessageHistory(1000, 100, 1000)
    history.add(1, 3, bytes(10), 0)
    expect([history.has(1), history.hops(1), history.payload(1)?.length]).toEqual([true, 3, 10])
    expect([history.has(2), history.hops(2), history.payload(2)]).toEqual([false, undefined, undefined])
    history.add(2, 1, bytes(5), 999)
    expect(history.has(1)).toBe(true)
    history.add(3, 1, bytes(5), 1000)
    expect([history.has(1), history.has(2), history.size, history.bytes]).toEqual([false, true, 2, 10])
  })

  it('evicts the oldest payloads first, but keeps their ids', () => {
    const history = new MessageHistory(1000, 100, 25)
    for (let id = 1; id <= 4; id++) history.add(id, 1, bytes(10), id)
    expect([1, 2, 3, 4].map((id) => history.payload(id)?.length)).toEqual([undefined, undefined, 10, 10])
    expect([1, 2, 3, 4].every((id) => history.has(id))).toBe(true)
    history.add(5, 1, bytes(100), 5) // larger than the byte limit, so the others are not evicted
    expect([history.bytes, history.has(5), history.payload(5)]).toEqual([20, true, undefined])
  })

  it('never exceeds its entry limit', () => {
    const history = new MessageHistory(1e9, 50, 1e9)
    for (let id = 0; id < 10_000; id++) {
      history.add(id, 1, bytes(1), id)
      expect(history.size).toBeLessThanOrEqual(50)
      expect(history.bytes).toBe(history.size)
    }
    expect([history.has(9949), history.has(9950)]).toEqual([false, true])
  })
})
