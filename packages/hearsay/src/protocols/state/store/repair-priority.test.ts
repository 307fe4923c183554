import { describe, expect, it } from 'vitest'
import { type EncodedRecord, encodeRecord, decodeRecord } from './record.ts'
import { RepairPriority } from './repair-priority.ts'

function written(key: string, wallMs: number, bytes: number): EncodedRecord {
  const stamp = { wallMs, logical: 0, node: 1 }
  const version = { stamp, untilMs: Number.POSITIVE_INFINITY, value: new Uint8Array(bytes) }
  return encodeRecord({ key, versions: [version], seen: [stamp] })
}

/** Returns the keys in the order in which their records are sent. */
function order(records: readonly EncodedRecord[], weights: Readonly<Record<string, number>>): string[] {
  const find = (id: Uint8Array): EncodedRecord | undefined => records.find((record) => record.id === id)
  const priority = new RepairPriority({ byId: find, keyOf: (id) => find(id)?.key }, weights)
  return [...priority.inOrder([new Uint8Array(32), ...records.map(({ id }) => id)])].map(
    (bytes) => decodeRecord(bytes).key,
  )
}

describe('RepairPriority', () => {
  const [old, late, large, order7] = [
    written('old', 1, 5),
    written('late', 9, 5),
    written('large', 9, 500),
    written('orders/7', 1, 900),
  ]

  it('orders by priority, then newest first, then smallest first', () => {
    const all = [old, large, late, order7]
    expect(order(all, {})).toEqual(['late', 'large', 'old', 'orders/7'])
    expect(order(all, { orders: 1, 'orders/': 2, old: -1 })).toEqual(['orders/7', 'late', 'large', 'old'])
  })

  it('sends higher priorities first across read-ahead windows', () => {
    const many = Array.from({ length: 30 }, (_, i) => written(`photo/${i}`, 9, 100_000))
    expect(order([...many, order7], { 'orders/': 1 })[0]).toBe('orders/7')
  })
})
