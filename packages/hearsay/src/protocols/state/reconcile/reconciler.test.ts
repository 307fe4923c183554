import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { codedSetOf, differenceOf, idsOf, itemsOf, reconcile } from '../../../../../../test/support/item-sets.ts'
import { DecodeError } from '../encoding/decode-error.ts'
import { AnyAnswerer } from './any-answerer.ts'
import { AutoAsker } from './auto/auto.ts'
import type { Asker } from './dialogue.ts'
import { ListAsker } from './list/list.ts'
import { MerkleAsker } from './merkle/merkle.ts'
import { RangeAsker } from './ranges/negentropy.ts'
import type { CodedSet } from './rateless/coded-set.ts'
import { RatelessAsker } from './rateless/rateless.ts'
import { ReconcileError } from './reconcile-error.ts'
import { Reconciler } from './reconciler.ts'

const METHODS: Readonly<Record<string, (coded: CodedSet) => Asker>> = {
  list: ({ set }) => new ListAsker(set),
  ranges: ({ set }) => new RangeAsker(set),
  'ranges in frames': ({ set }) => new RangeAsker(set, 4096),
  merkle: ({ set, key }) => new MerkleAsker(set, key),
  rateless: (coded) => new RatelessAsker(coded),
  auto: (coded) => new AutoAsker(coded),
}

describe.each(Object.keys(METHODS))('by %s', (name) => {
  const askerOf = METHODS[name] as (coded: CodedSet) => Asker

  it('one side learns exactly what each has alone, whatever the sets', () => {
    const size = fc.oneof(fc.nat(5), fc.nat(250))
    fc.assert(
      fc.property(fc.nat(), size, size, size, (seed, common, mine, theirs) => {
        const items = itemsOf(seed, common + mine + theirs)
        const ours = codedSetOf(items.slice(0, common + mine))
        const other = codedSetOf([...items.slice(0, common), ...items.slice(common + mine)])
        const reconciler = reconcile(askerOf(ours), new AnyAnswerer(other))
        expect(reconciler.isDone).toBe(true)
        const expected = differenceOf(items.slice(common, common + mine), items.slice(common + mine))
        expect(idsOf(reconciler.difference)).toEqual(expected)
      }),
      { numRuns: 7, examples: [[423, 214, 243, 228]] }, // in frames a range of these is compared twice
    )
  })

  it('bytes that are changed or cut on the way are refused with an error of ours, or end it', () => {
    const items = itemsOf(1, 120)
    const [ours, other] = [codedSetOf(items.slice(20)), codedSetOf(items.slice(0, 100))]
    const answerer = new AnyAnswerer(other)
    const damage = fc.record({
      at: fc.nat(),
      byte: fc.integer({ min: 1, max: 255 }),
      cut: fc.boolean(),
      when: fc.nat(6),
    })
    fc.assert(
      fc.property(damage, ({ at, byte, cut, when }) => {
        let messages = 0
        const carried = (message: Uint8Array): Uint8Array => {
          if (messages++ !== when || message.length === 0) return message
          const place = at % message.length
          return cut ? message.slice(0, place) : message.map((old, i) => (i === place ? old ^ byte : old))
        }
        const asker = askerOf(ours)
        try {
          let message: Uint8Array | undefined = asker.first()
          for (let trip = 0; trip < 30 && message !== undefined; trip++)
            message = asker.next(carried(answerer.answer(carried(message))))
        } catch (error) {
          expect([DecodeError, ReconcileError]).toContain((error as Error).constructor)
        }
      }),
      { numRuns: 20 },
    )
  })
})

describe('a reconciliation that grows beyond its limits', () => {
  const items = itemsOf(2, 2000)
  const ours = codedSetOf(items.slice(0, 1500))
  const other = new AnyAnswerer(codedSetOf(items.slice(500)))

  it('is stopped after so many round trips', () => {
    const reconciler = new Reconciler(new MerkleAsker(ours.set, ours.key), { maxRoundTrips: 1 })
    expect(() => reconciler.receive(other.answer(reconciler.begin()))).toThrow('1 round trips were not enough')
  })

  it('is stopped after so many bytes', () => {
    const reconciler = new Reconciler(new ListAsker(ours.set), { maxBytes: 1000 })
    expect(() => reconciler.receive(other.answer(reconciler.begin()))).toThrow('more than 1000 bytes')
  })
})
