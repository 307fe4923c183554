import { randomInt } from 'hearsay-common'

/** Fills `out` with distinct random members of 0 … n − 1, excluding `self`. `n` must be greater than `out.length`. */
export function chooseOthers(random: () => number, n: number, self: number, out: number[]): void {
  for (let i = 0; i < out.length; i++) {
    for (;;) {
      const sampled = randomInt(random, n - 1)
      const other = sampled < self ? sampled : sampled + 1
      if (isNew(out, i, other)) {
        out[i] = other
        break
      }
    }
  }
}

/** Fan-outs are small, so a linear scan is faster than a set. */
function isNew(chosen: readonly number[], count: number, candidate: number): boolean {
  for (let i = 0; i < count; i++) if (chosen[i] === candidate) return false
  return true
}
