import { randomInt, Rng } from 'hearsay-common'

/** Returns a seeded source of uniform integers below a bound. */
export function seededRandom(seed: number): { int(bound: number): number } {
  const rng = new Rng(seed)
  return { int: (bound) => randomInt(() => rng.next(), bound) }
}
