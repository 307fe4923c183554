import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { sha256 } from '../../../base/sha256.ts'
import type { Stamp } from '../clocks/stamp.ts'
import { DecodeError } from '../encoding/decode-error.ts'
import { type Cause, distinctCauses } from './causes.ts'
import { join, type Keeping, replacedIn, write } from './join.ts'
import { isLinked, keyIn, lastWriteIn, seal, type Sealed, type StoreRecord, unseal } from './record.ts'

const at = (wallMs: number, node = 1): Stamp => ({ wallMs, logical: 0, node })
const bytes = (text: string): Uint8Array => Uint8Array.from(Buffer.from(text))

const SAMPLE: StoreRecord = {
  key: 'stock/äpfel',
  versions: [
    { stamp: at(9, 2), untilMs: Number.POSITIVE_INFINITY, value: bytes('five') },
    { stamp: at(8, 1), untilMs: 500, value: undefined },
  ],
  seen: [at(8, 1), at(9, 2), at(3, 7)],
}

const LINKED: StoreRecord = {
  ...SAMPLE,
  versions: [
    {
      ...SAMPLE.versions[0]!,
      causes: [
        { key: 'stock', stamp: at(7, 3), untilMs: Number.POSITIVE_INFINITY, isExact: true },
        { key: 'ö', stamp: at(7, 1), untilMs: 12, isExact: false },
      ],
    },
    SAMPLE.versions[1]!,
  ],
}

/** Writes and joins at three nodes, in some order: whatever happens to a key. */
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

/** What each of three nodes has of a key after all steps. */
function play(all: readonly Step[], keeping: Keeping): Sealed[] {
  const nodes = [0, 1, 2].map((i) => seal(write(undefined, 'k', { ...SAMPLE.versions[0]!, stamp: at(1, i) }, keeping)))
  for (const [i, step] of all.entries()) {
    const own = nodes[step.node] as Sealed
    if ('from' in step) nodes[step.node] = join(own, nodes[step.from] as Sealed, keeping)
    else {
      const value = step.value === undefined ? undefined : Uint8Array.of(step.value)
      const version = { stamp: at(i + 2, step.node), untilMs: 1000, value }
      const causes = [...(step.follows ? [causeAt(i + 1, step.node)] : []), ...causesOf({ versions: replacedIn(own) })]
      const isPlain = !step.follows && !isLinked(own)
      const latest = isPlain ? version : { ...version, causes: distinctCauses(causes) }
      nodes[step.node] = seal(write(own, 'k', latest, keeping))
    }
  }
  return nodes
}

function causeAt(wallMs: number, clock: number): Cause {
  return { key: 'other', stamp: at(wallMs, clock), untilMs: Number.POSITIVE_INFINITY, isExact: true }
}

function causesOf({ versions }: Pick<StoreRecord, 'versions'>): Cause[] {
  return versions.flatMap(({ causes = [] }) => causes)
}

describe('a record', () => {
  it('is the same after it has been bytes', () => {
    for (const record of [SAMPLE, LINKED]) {
      const sealed = seal(record)
      expect(unseal(sealed.bytes)).toEqual(sealed)
      expect(keyIn(sealed.bytes)).toBe(SAMPLE.key)
      expect(lastWriteIn(sealed.bytes)).toEqual({ key: SAMPLE.key, writtenAt: 9, isDeletion: false })
    }
  })

  it('takes 26 bytes beside its key and value', () => {
    const { bytes: all } = seal(write(undefined, 'key', SAMPLE.versions[0]!, 'latest'))
    expect(all.length).toBe(26 + 'key'.length + 'five'.length)
    const latest = { ...SAMPLE.versions[0]!, causes: [causeAt(1, 1)] }
    expect(seal(write(undefined, 'key', latest, 'latest')).bytes.length).toBe(all.length + 2 + 14 + 'other'.length)
  })

  it('is refused if any one bit is not as it was, or if it is cut off', () => {
    const whole = seal(SAMPLE).bytes
    for (let bit = 0; bit < 8 * whole.length; bit++) {
      const damaged = whole.slice()
      damaged[bit >> 3] = (damaged[bit >> 3] as number) ^ (1 << (bit & 7))
      expect(() => unseal(damaged)).toThrow(DecodeError)
    }
    for (let length = 0; length < whole.length; length++)
      expect(() => unseal(whole.subarray(0, length))).toThrow(DecodeError)
  })

  it('is read or refused, never another error, whatever stands before a sound checksum', () => {
    const body = seal(LINKED).bytes.slice(0, -8)
    const edits = fc.array(fc.tuple(fc.nat(body.length - 1), fc.nat(255)), { maxLength: 4 })
    let refused = 0
    fc.assert(
      fc.property(edits, fc.nat(body.length), (changes, length) => {
        const other = body.slice(0, length)
        for (const [place, byte] of changes) if (place < length) other[place] = byte
        try {
          unseal(Uint8Array.of(...other, ...sha256(other).subarray(0, 8)))
        } catch (error) {
          expect(error).toBeInstanceOf(DecodeError)
          refused++
        }
        for (const key of [keyIn(other), lastWriteIn(other)?.key]) expect(typeof key).toMatch(/string|undefined/)
      }),
    )
    expect(refused).toBeGreaterThan(50)
  })

  it('is refused if its stamp is later than any that is taken', () => {
    expect(() => unseal(seal(SAMPLE).bytes, 8)).toThrow('a stamp of node 2 is 1 ms later')
  })
})

describe.each(['latest', 'all'] as const)('records of which %s is kept', (keeping) => {
  it('join to the same, in whatever order and however often', () => {
    fc.assert(
      fc.property(steps, (all) => {
        const [a, b, c] = play(all, keeping) as [Sealed, Sealed, Sealed]
        const joined = join(join(a, b, keeping), c, keeping)
        expect(join(a, join(c, b, keeping), keeping).bytes).toEqual(joined.bytes)
        expect(join(joined, b, keeping)).toBe(joined)
        expect(unseal(joined.bytes)).toEqual(joined)
      }),
    )
  })
})

describe.each(['latest', 'all'] as const)('what writes follow from, where %s is kept,', (keeping) => {
  it('is never lost, whoever has replaced them', () => {
    fc.assert(
      fc.property(steps, (all) => {
        const joined = play(all, keeping).reduce((a, b) => join(a, b, keeping))
        const known = causesOf(joined).map(({ stamp }) => stamp)
        for (const [i, step] of all.entries()) {
          if ('from' in step || !step.follows) continue
          expect(known.some((stamp) => stamp.node === step.node && stamp.wallMs >= i + 1)).toBe(true)
        }
      }),
    )
  })
})

describe('writes that did not know of each other', () => {
  const first = seal(write(undefined, 'k', { stamp: at(1), untilMs: 99, value: bytes('a') }, 'all'))
  const left = seal(write(first, 'k', { stamp: at(2, 1), untilMs: 99, value: bytes('b') }, 'all'))
  const right = seal(write(first, 'k', { stamp: at(3, 2), untilMs: 99, value: bytes('c') }, 'all'))
  const valuesOf = ({ versions }: StoreRecord): (string | undefined)[] =>
    versions.map(({ value }) => value && Buffer.from(value).toString())

  it('are all kept, until one has seen them', () => {
    const both = join(left, right, 'all')
    expect(valuesOf(both)).toEqual(['c', 'b'])
    const next = write(both, 'k', { stamp: at(4, 3), untilMs: 99, value: bytes('d') }, 'all')
    expect(valuesOf(join(seal(next), left, 'all'))).toEqual(['d'])
  })

  it('leave what its writer had not seen when it began', () => {
    const both = join(left, right, 'all')
    const next = write(both, 'k', { stamp: at(4, 3), untilMs: 99, value: bytes('d') }, 'all', left.seen)
    expect(valuesOf(next)).toEqual(['d', 'c'])
  })

  it('give way to the latest where only that is kept', () => {
    expect(valuesOf(join(left, right, 'latest'))).toEqual(['c'])
  })
})
