import fc from 'fast-check'
import { DecodeError } from 'hearsay-common'
import { describe, expect, it } from 'vitest'
import type { HybridTimestamp } from '../../../../replication/clocks/timestamp.ts'
import { writeChecksum } from '../../../../core/record-checksum.ts'
import { type CausalDependency, distinctDependencies } from './dependencies.ts'
import { mergeRecords, replacedIn, applyWrite } from './merge.ts'
import { hasDependencies, peekKey, encodeRecord, type EncodedRecord, type StoreRecord, decodeRecord } from './record.ts'

const at = (wallMs: number, node = 1): HybridTimestamp => ({ wallMs, logical: 0, node })
const bytes = (text: string): Uint8Array => Uint8Array.from(Buffer.from(text))

const SAMPLE: StoreRecord = {
  key: 'stock/äpfel',
  versions: [
    { stamp: at(9, 2), untilMs: Number.POSITIVE_INFINITY, value: bytes('five') },
    { stamp: at(8, 1), untilMs: 500, value: undefined, origin: at(2, 5) },
  ],
  seen: [at(8, 1), at(9, 2), at(3, 7)],
  keepsAll: true,
  replacedUntilMs: 0,
}

const LINKED: StoreRecord = {
  ...SAMPLE,
  versions: [
    {
      ...SAMPLE.versions[0]!,
      dependencies: [
        { key: 'stock', stamp: at(7, 3), untilMs: Number.POSITIVE_INFINITY, isExact: true },
        { key: 'ö', stamp: at(7, 1), untilMs: 12, isExact: false },
      ],
    },
    SAMPLE.versions[1]!,
  ],
}

/** A write or a merge on one of three nodes. */
type Step =
  | { readonly node: number; readonly value: number | undefined; readonly follows: boolean }
  | { readonly node: number; readonly from: number }
const node = fc.nat(2)
const steps: fc.Arbitrary<Step[]> = fc.array(
  fc.oneof(
    fc.record({ node, value: fc.option(fc.nat(9), { nil: undefined }), follows: fc.boolean() }),
    fc.record({ node, from: node }),
  ),
  { minLength: 4, maxLength: 20 },
)

/** Returns each node's record after all steps. */
function play(all: readonly Step[], keepsAll: boolean): EncodedRecord[] {
  const nodes = [0, 1, 2].map((i) =>
    encodeRecord(applyWrite(undefined, 'k', { ...SAMPLE.versions[0]!, stamp: at(1, i) }, keepsAll)),
  )
  for (const [i, step] of all.entries()) {
    const own = nodes[step.node] as EncodedRecord
    if ('from' in step) nodes[step.node] = mergeRecords(own, nodes[step.from] as EncodedRecord)
    else {
      const value = step.value === undefined ? undefined : Uint8Array.of(step.value)
      const version = { stamp: at(i + 2, step.node), untilMs: 1000 * (1 + (i % 3)), value }
      const dependencies = [
        ...(step.follows ? [dependencyAt(i + 1, step.node)] : []),
        ...dependenciesOf({ versions: replacedIn(own) }),
      ]
      const isPlain = !step.follows && !hasDependencies(own)
      const latest = isPlain ? version : { ...version, dependencies: distinctDependencies(dependencies) }
      nodes[step.node] = encodeRecord(applyWrite(own, 'k', latest, keepsAll))
    }
  }
  return nodes
}

function dependencyAt(wallMs: number, clock: number): CausalDependency {
  return { key: 'other', stamp: at(wallMs, clock), untilMs: Number.POSITIVE_INFINITY, isExact: true }
}

function dependenciesOf({ versions }: Pick<StoreRecord, 'versions'>): CausalDependency[] {
  return versions.flatMap(({ dependencies = [] }) => dependencies)
}

describe('a record', () => {
  it('round-trips through its encoding', () => {
    for (const record of [SAMPLE, LINKED]) {
      const encoded = encodeRecord(record)
      expect(decodeRecord(encoded.bytes)).toEqual(encoded)
      expect(peekKey(encoded.bytes)).toBe(SAMPLE.key)
    }
  })

  it('takes 24 bytes plus its key and value', () => {
    const { bytes: all } = encodeRecord(applyWrite(undefined, 'key', SAMPLE.versions[0]!, false))
    expect(all.length).toBe(24 + 'key'.length + 'five'.length)
    const latest = { ...SAMPLE.versions[0]!, dependencies: [dependencyAt(1, 1)] }
    expect(encodeRecord(applyWrite(undefined, 'key', latest, false)).bytes.length).toBe(
      all.length + 2 + 14 + 'other'.length,
    )
  })

  it('is rejected if any bit is flipped or it is truncated', () => {
    const whole = encodeRecord(SAMPLE).bytes
    for (let bit = 0; bit < 8 * whole.length; bit++) {
      const damaged = whole.slice()
      damaged[bit >> 3] = (damaged[bit >> 3] as number) ^ (1 << (bit & 7))
      expect(() => decodeRecord(damaged)).toThrow(DecodeError)
    }
    for (let length = 0; length < whole.length; length++)
      expect(() => decodeRecord(whole.subarray(0, length))).toThrow(DecodeError)
  })

  it('decodes or throws DecodeError for any content with a valid checksum', () => {
    const body = encodeRecord(LINKED).bytes.slice(0, -8)
    const edits = fc.array(fc.tuple(fc.nat(body.length - 1), fc.nat(255)), { maxLength: 4 })
    let rejected = 0
    fc.assert(
      fc.property(edits, fc.nat(body.length), (changes, length) => {
        const other = body.slice(0, length)
        for (const [place, byte] of changes) if (place < length) other[place] = byte
        const sealed = Uint8Array.of(...other, ...new Uint8Array(8))
        writeChecksum(sealed)
        try {
          decodeRecord(sealed)
        } catch (error) {
          expect(error).toBeInstanceOf(DecodeError)
          rejected++
        }
        expect(typeof peekKey(other)).toMatch(/string|undefined/)
      }),
    )
    expect(rejected).toBeGreaterThan(50)
  })

  it('is rejected under another key', () => {
    expect(() => decodeRecord(encodeRecord(SAMPLE).bytes, 'stock/apfel')).toThrow('belongs to another key')
  })
})

describe.each([false, true])('mergeRecords with keepsAll %s', (keepsAll) => {
  it('is associative, commutative and idempotent', () => {
    fc.assert(
      fc.property(steps, (all) => {
        const [a, b, c] = play(all, keepsAll) as [EncodedRecord, EncodedRecord, EncodedRecord]
        const joined = mergeRecords(mergeRecords(a, b), c)
        expect(mergeRecords(a, mergeRecords(c, b)).bytes).toEqual(joined.bytes)
        expect(mergeRecords(joined, b)).toBe(joined)
        expect(decodeRecord(joined.bytes)).toEqual(joined)
      }),
    )
  })
})

describe.each([false, true])('dependencies with keepsAll %s', (keepsAll) => {
  it('survive any sequence of overwrites and merges', () => {
    fc.assert(
      fc.property(steps, (all) => {
        const joined = play(all, keepsAll).reduce((a, b) => mergeRecords(a, b))
        const known = dependenciesOf(joined).map(({ stamp }) => stamp)
        for (const [i, step] of all.entries()) {
          if ('from' in step || !step.follows) continue
          expect(known.some((stamp) => stamp.node === step.node && stamp.wallMs >= i + 1)).toBe(true)
        }
      }),
    )
  })
})

describe('concurrent writes', () => {
  const first = encodeRecord(applyWrite(undefined, 'k', { stamp: at(1), untilMs: 99, value: bytes('a') }, true))
  const left = encodeRecord(applyWrite(first, 'k', { stamp: at(2, 1), untilMs: 99, value: bytes('b') }, true))
  const right = encodeRecord(applyWrite(first, 'k', { stamp: at(3, 2), untilMs: 99, value: bytes('c') }, true))
  const plain = (wallMs: number, text: string): EncodedRecord =>
    encodeRecord(applyWrite(undefined, 'k', { stamp: at(wallMs, wallMs), untilMs: 99, value: bytes(text) }, false))
  const valuesOf = ({ versions }: StoreRecord): (string | undefined)[] =>
    versions.map(({ value }) => value && Buffer.from(value).toString())

  it('are all kept until a write that has seen them replaces them', () => {
    const both = mergeRecords(left, right)
    expect(valuesOf(both)).toEqual(['c', 'b'])
    const next = applyWrite(both, 'k', { stamp: at(4, 3), untilMs: 99, value: bytes('d') }, true)
    expect(valuesOf(mergeRecords(encodeRecord(next), left))).toEqual(['d'])
  })

  it('survive a write whose causal context does not include them', () => {
    const both = mergeRecords(left, right)
    const next = applyWrite(both, 'k', { stamp: at(4, 3), untilMs: 99, value: bytes('d') }, true, left.seen)
    expect(valuesOf(next)).toEqual(['d', 'c'])
  })

  it('lose to the latest under last-writer-wins', () => {
    expect(valuesOf(mergeRecords(plain(2, 'b'), plain(3, 'c')))).toEqual(['c'])
  })

  it('are kept if either writer keeps them, so that replicas with different policies converge', () => {
    const one = mergeRecords(left, plain(3, 'c'))
    const other = mergeRecords(plain(3, 'c'), left)
    expect([valuesOf(one), one.bytes]).toEqual([['c', 'b'], other.bytes])
  })
})
