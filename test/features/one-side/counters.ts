import type { ShardedMap } from '../../../packages/hearsay/src/plugins.ts'

/** Enough keys that every member owns some. */
export const KEYS: readonly string[] = Array.from({ length: 40 }, (_, i) => `counter-${i}`)

/** The codes with which a call has certainly changed nothing. */
const REFUSALS = ['ERR_EMPTY_RING', 'ERR_UNAVAILABLE', 'ERR_FILE']

interface Counter {
  /** The highest value that any call has returned. */
  min: number
  /** The value that the counter has if every increment that was not refused has taken effect. */
  max: number
  readonly sums: Set<number>
}

/** Reads and increments counters, and checks each answer against all calls before it. */
export class Counters {
  /** The wrong answers. */
  readonly violations: string[] = []
  answers = 0
  readonly #counters = new Map<string, Counter>()

  /** @param caller - Describes the member and the time. */
  async read(map: ShardedMap<number>, key: string, caller: string): Promise<void> {
    const counter = this.#counterOf(key)
    const { min } = counter
    this.#check(counter, (await map.get(key)) ?? 0, min, `${caller} has read ${key}`)
  }

  async increment(map: ShardedMap<number>, key: string, caller: string): Promise<void> {
    const counter = this.#counterOf(key)
    const { min } = counter
    counter.max++
    try {
      const { value } = await map.increment(key)
      if (counter.sums.has(value)) this.violations.push(`${caller} is the second to increment ${key} to ${value}`)
      counter.sums.add(value)
      this.#check(counter, value, min + 1, `${caller} has incremented ${key}`)
    } catch (error) {
      if (REFUSALS.includes(codeOf(error))) counter.max--
      throw error
    }
  }

  /** Continues from a key's present value, after a permitted loss. Returns what has happened to the key. */
  async rebase(map: ShardedMap<number>, key: string): Promise<'kept' | 'old' | 'absent'> {
    const { min } = this.#counterOf(key)
    const value = (await map.get(key)) ?? 0
    this.#counters.set(key, { min: value, max: value, sums: new Set() })
    if (value >= min) return 'kept'
    return value === 0 ? 'absent' : 'old'
  }

  #counterOf(key: string): Counter {
    const counter = this.#counters.get(key) ?? { min: 0, max: 0, sums: new Set<number>() }
    this.#counters.set(key, counter)
    return counter
  }

  #check(counter: Counter, value: number, min: number, call: string): void {
    this.answers++
    if (value < min || value > counter.max)
      this.violations.push(`${call} with the result ${value}, which must be from ${min} to ${counter.max}`)
    counter.min = Math.max(counter.min, value)
  }
}

/** Returns the code of an error, or else its text. */
export function codeOf(error: unknown): string {
  return (error as { code?: string }).code ?? String(error)
}
