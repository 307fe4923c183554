import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import {
  randomInt,
  deriveSeed,
  sampleItems,
  namedSeed,
  Rng,
  shuffle,
  randomUint48,
  randomFloat,
  randomFloat53,
} from './rng.ts'

const WORD = 0xffffffffn

/** xoshiro128** 1.1 as published, in arbitrary precision. */
function* reference(state: bigint[]): Generator<number> {
  const s = [...state] as [bigint, bigint, bigint, bigint]
  const rotl = (x: bigint, k: bigint): bigint => ((x << k) | (x >> (32n - k))) & WORD
  for (;;) {
    yield Number((rotl((s[1] * 5n) & WORD, 7n) * 9n) & WORD)
    const t = (s[1] << 9n) & WORD
    s[2] ^= s[0]
    s[3] ^= s[1]
    s[1] ^= s[2]
    s[0] ^= s[3]
    s[2] ^= t
    s[3] = rotl(s[3], 11n)
  }
}

/** The seeding algorithm in arbitrary precision. */
function referenceState(seed: number, words: number, ...keys: number[]): bigint[] {
  const scramble = (word: bigint): bigint => {
    let z = word
    z = ((z ^ (z >> 16n)) * 0x21f0aaadn) & WORD
    z = ((z ^ (z >> 15n)) * 0x735a2d97n) & WORD
    return z ^ (z >> 15n)
  }
  let high = 0x9e3779b9n
  let low = 0x7f4a7c15n
  for (const value of [seed, ...keys]) {
    const whole = BigInt(Math.abs(value))
    for (const word of [whole & WORD, (whole >> 32n) + (value < 0 ? 0x80000000n : 0n)]) {
      high = scramble(high ^ word)
      low = (low * 0x2c1b3c6dn + high) & WORD
    }
  }
  return Array.from({ length: words }, () => {
    const rotated = ((low << 5n) | (low >> 27n)) & WORD
    const mixed = (scramble(high) + rotated + 0x9e3779b9n) & WORD
    high = low
    low = mixed
    return scramble(mixed)
  })
}

function take(rng: Rng, count: number): number[] {
  return Array.from({ length: count }, () => rng.next())
}

describe('Rng', () => {
  it('has a reference that gives the published xoshiro128** 1.1 values for the state 1, 2, 3, 4', () => {
    const values = reference([1n, 2n, 3n, 4n])
    expect([values.next().value, values.next().value, values.next().value, values.next().value]).toEqual([
      11520, 0, 5927040, 70819200,
    ])
  })

  it('equals the reference for any seed', () => {
    const seeds = fc.oneof(fc.integer(), fc.maxSafeInteger(), fc.constantFrom(0, 1, -1, 2 ** 32, 2 ** 53 - 1))
    fc.assert(
      fc.property(seeds, (seed) => {
        const values = reference(referenceState(seed, 4))
        const rng = new Rng(seed)
        for (let i = 0; i < 50; i++) expect(rng.next()).toBe(values.next().value)
      }),
    )
  })

  it('produces the fixed values that recorded runs depend on', () => {
    expect(take(new Rng(1), 4)).toMatchInlineSnapshot(`
      [
        1190351644,
        2243669131,
        467294610,
        980160299,
      ]
    `)
    expect(take(new Rng(-1), 2)).toMatchInlineSnapshot(`
      [
        2639866211,
        4253574868,
      ]
    `)
    expect(deriveSeed(1, 2, 3)).toMatchInlineSnapshot(`1859161617818802`)
  })

  it('sets every bit half of the time', () => {
    const rng = new Rng(7)
    const counts = new Array<number>(32).fill(0)
    for (let i = 0; i < 20_000; i++) {
      const word = rng.next()
      for (let bit = 0; bit < 32; bit++) counts[bit] = (counts[bit] as number) + ((word >>> bit) & 1)
    }
    for (const count of counts) expect(Math.abs(count - 10_000)).toBeLessThan(5 * Math.sqrt(5000))
  })
})

describe('derived seeds', () => {
  it('are safe integers that depend on every key and on their order', () => {
    fc.assert(
      fc.property(fc.maxSafeInteger(), fc.nat(), fc.nat(), (seed, a, b) => {
        const derived = deriveSeed(seed, a, b)
        expect(Number.isSafeInteger(derived)).toBe(true)
        expect(derived).toBe(deriveSeed(deriveSeed(seed, a), b))
        if (a !== b) expect(derived).not.toBe(deriveSeed(seed, b, a))
        expect(derived).not.toBe(deriveSeed(seed, a))
        expect(derived).not.toBe(deriveSeed(seed + 1, a, b))
      }),
    )
  })

  it('depend on every character of a name', () => {
    const names = ['', 'a', 'b', 'ab', 'ba', 'abc']
    const seeds = new Set([1, 2].flatMap((seed) => names.map((name) => namedSeed(seed, name))))
    expect(seeds.size).toBe(2 * names.length)
  })

  it('give 200,000 nodes 200,000 different streams', () => {
    const states = new Set<string>()
    for (let node = 0; node < 200_000; node++) states.add(take(new Rng(deriveSeed(5, 1, node)), 2).join())
    expect(states.size).toBe(200_000)
  })

  it('give adjacent keys streams that agree in half of their bits', () => {
    let agreeing = 0
    for (let node = 0; node < 1000; node++) {
      const word = new Rng(deriveSeed(9, node)).next() ^ new Rng(deriveSeed(9, node + 1)).next()
      for (let bit = 0; bit < 32; bit++) agreeing += (word >>> bit) & 1
    }
    expect(Math.abs(agreeing - 16_000)).toBeLessThan(5 * Math.sqrt(8000))
  })
})

describe('randomInt', () => {
  it('is uniform, by chi-square over 10 and over 1,000 cells', () => {
    for (const [cells, samples] of [
      [10, 100_000],
      [1000, 1_000_000],
    ] as const) {
      const rng = new Rng(11)
      const counts = new Float64Array(cells)
      for (let i = 0; i < samples; i++) {
        const cell = randomInt(() => rng.next(), cells)
        counts[cell] = (counts[cell] as number) + 1
      }
      const expected = samples / cells
      const chiSquare = counts.reduce((sum, count) => sum + (count - expected) ** 2 / expected, 0)
      const freedom = cells - 1
      expect(Math.abs(chiSquare - freedom)).toBeLessThan(5 * Math.sqrt(2 * freedom))
    }
  })

  it('resamples values that would bias the result toward small numbers', () => {
    const samples = [0xffffffff, 0xfffffffe, 5]
    expect(randomInt(() => samples.shift() as number, 0xfffffffe)).toBe(5)
    expect(samples).toEqual([])
    const three = [0xffffffff, 4]
    expect(randomInt(() => three.shift() as number, 3)).toBe(1)
  })

  it('accepts bounds up to 2^32 and consumes no randomness below 2', () => {
    expect(randomInt(() => 0xffffffff, 0x100000000)).toBe(0xffffffff)
    expect(() => randomInt(() => 0, 0x100000001)).toThrow(RangeError)
    const never = (): number => {
      throw new Error('unexpected call to the random source')
    }
    expect(randomInt(never, 1)).toBe(0)
    expect(randomInt(never, 0)).toBe(0)
  })
})

describe('randomFloat and shuffle', () => {
  it('randomFloat stays within [0, 1)', () => {
    expect(randomFloat(() => 0)).toBe(0)
    expect(randomFloat(() => 0xffffffff)).toBeLessThan(1)
  })

  it('shuffle makes every order of four items equally likely', () => {
    const rng = new Rng(3)
    const counts = new Map<string, number>()
    for (let i = 0; i < 24_000; i++) {
      const items = [0, 1, 2, 3]
      shuffle(items, () => rng.next())
      counts.set(items.join(), (counts.get(items.join()) ?? 0) + 1)
    }
    expect(counts.size).toBe(24)
    const chiSquare = [...counts.values()].reduce((sum, count) => sum + (count - 1000) ** 2 / 1000, 0)
    expect(chiSquare).toBeLessThan(23 + 5 * Math.sqrt(46))
  })
})

describe('wide random numbers', () => {
  it('randomFloat53 combines two words and stays below 1', () => {
    const words = [0x80000000, 0, 0, 1 << 6, 0xffffffff, 0xffffffff]
    const next = (): number => words.shift() as number
    expect([randomFloat53(next), randomFloat53(next), randomFloat53(next)]).toEqual([0.5, 2 ** -53, 1 - 2 ** -53])
  })

  it('randomUint48 combines two words into 48 bits', () => {
    const words = [0x12345678, 0x9abcdef0, 0xffffffff, 0xffffffff]
    const next = (): number => words.shift() as number
    expect([randomUint48(next), randomUint48(next)]).toEqual([0x123456789abc, 2 ** 48 - 1])
  })
})

describe('sampleItems', () => {
  it('samples distinct items uniformly without modifying the list', () => {
    const rng = new Rng(5)
    const items = ['a', 'b', 'c', 'd', 'e']
    const times = new Map<string, number>()
    for (let i = 0; i < 5000; i++) {
      const sample = sampleItems(items, 2, () => rng.next())
      expect(new Set(sample).size).toBe(2)
      for (const item of sample) times.set(item, (times.get(item) ?? 0) + 1)
    }
    for (const item of items) expect(Math.abs((times.get(item) ?? 0) - 2000)).toBeLessThan(150)
    expect(items.join('')).toBe('abcde')
    expect(sampleItems(items, 9, () => rng.next()).toSorted()).toEqual(items)
    expect(sampleItems(items, -1, () => rng.next())).toEqual([])
  })
})
