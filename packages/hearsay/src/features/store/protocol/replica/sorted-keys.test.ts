import { randomInt, Rng } from 'hearsay-common'
import { expect, it } from 'vitest'
import { SortedKeys } from './sorted-keys.ts'

const UNITS = ['\0', 'a', 'b', '~', '\x7f', '\x80', 'é', '\uffff']
const PREFIXES = ['user/1234567/', 'user/1234567/', 'user/', 'é', '']

it('finds the floor of any key, while keys with ever shorter common prefixes come and go', () => {
  const rng = new Rng(1)
  const random = (bound: number): number => randomInt(() => rng.next(), bound)
  const keyOf = (prefixes: number): string =>
    PREFIXES[random(prefixes)] + Array.from({ length: random(10) }, () => UNITS[random(random(8) + 1)]).join('')
  for (let round = 0; round < 50; round++) {
    const sorted = new SortedKeys()
    const floorOf = (key: string): number => sorted.keys.findLastIndex((other) => other <= key)
    for (let step = 0; step < 100; step++) {
      const key = keyOf(1 + Math.floor(step / 20))
      const index = sorted.floor(key)
      if (sorted.keys[index] !== key) sorted.insert(index + 1, key)
      if (random(3) === 0) sorted.remove(random(sorted.keys.length))
      const sought = [key, keyOf(PREFIXES.length), keyOf(1)]
      expect(sought.map((one) => sorted.floor(one))).toEqual(sought.map(floorOf))
    }
    expect(sorted.keys).toEqual([...new Set(sorted.keys)].sort())
  }
})
