import { describe, expect, it } from 'vitest'
import { type Sealed, seal, unseal } from './record.ts'
import { Urgency } from './urgency.ts'

function written(key: string, wallMs: number, bytes: number): Sealed {
  const stamp = { wallMs, logical: 0, node: 1 }
  const version = { stamp, untilMs: Number.POSITIVE_INFINITY, value: new Uint8Array(bytes) }
  return seal({ key, versions: [version], seen: [stamp] })
}

/** The keys in the order in which their records are sent. */
function order(records: readonly Sealed[], weights: Readonly<Record<string, number>>): string[] {
  const find = (id: Uint8Array): Sealed | undefined => records.find((record) => record.id === id)
  const urgency = new Urgency({ byId: find, keyOf: (id) => find(id)?.key }, weights)
  return [...urgency.inOrder([new Uint8Array(32), ...records.map(({ id }) => id)])].map((bytes) => unseal(bytes).key)
}

describe('the order in which records are sent', () => {
  const [old, late, large, order7] = [
    written('old', 1, 5),
    written('late', 9, 5),
    written('large', 9, 500),
    written('orders/7', 1, 900),
  ]

  it('is by weight, then the latest, then the smallest', () => {
    const all = [old, large, late, order7]
    expect(order(all, {})).toEqual(['late', 'large', 'old', 'orders/7'])
    expect(order(all, { orders: 1, 'orders/': 2, old: -1 })).toEqual(['orders/7', 'late', 'large', 'old'])
  })

  it('has what weighs more first, however much is before it', () => {
    const many = Array.from({ length: 30 }, (_, i) => written(`photo/${i}`, 9, 100_000))
    expect(order([...many, order7], { 'orders/': 1 })[0]).toBe('orders/7')
  })
})
