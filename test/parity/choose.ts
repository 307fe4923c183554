import { randomInt, Rng } from 'hearsay-common'

/** Returns a function that picks one of its items, from a seed. */
export function chooser(seed: number): <T>(items: readonly T[]) => T {
  const rng = new Rng(seed)
  return <T>(items: readonly T[]) => items[randomInt(() => rng.next(), items.length)] as T
}
