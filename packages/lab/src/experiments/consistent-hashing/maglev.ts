import { encodeUtf8, SipHash } from 'hearsay-common'

/** The key of go-maglev, whose tables are the test vectors. */
const HASH = new SipHash(Uint8Array.of(0xbe, 0xba, 0xfe, 0xca, 0xef, 0xbe, 0xad, 0xde, 0, 0, 0, 0, 0, 0, 0, 0))

/** The order in which a backend prefers the slots: `offset`, `offset + skip`, and so on. */
export interface Preference {
  readonly offset: number
  readonly skip: number
}

/** Returns the preference of a backend in a table whose size is a prime. */
export function preferenceOf(name: string, size: number): Preference {
  const [low, high] = HASH.hash64(encodeUtf8(name))
  return { offset: high % size, skip: (low % (size - 1)) + 1 }
}

/**
 * Returns the index of the backend in each slot (Eisenbud et al., 2016). The backends take turns to claim their next
 * free slot. A backend without a preference has failed; at least one must be left.
 */
export function maglevTable(backends: readonly (Preference | undefined)[], size: number): Int16Array {
  const table = new Int16Array(size).fill(-1)
  const turns = backends.flatMap((backend, index) =>
    backend ? [{ index, slot: backend.offset, skip: backend.skip }] : [],
  )
  for (let filled = 0; filled < size; filled++) {
    const turn = turns[filled % turns.length] as (typeof turns)[number]
    while (table[turn.slot] !== -1) turn.slot = (turn.slot + turn.skip) % size
    table[turn.slot] = turn.index
  }
  return table
}
