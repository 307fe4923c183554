import { randomInt } from 'hearsay-common'

/**
 * The number of instance ids per generation. The range is large, so two processes of the same generation rarely pick
 * the same id.
 */
const PER_GENERATION = 0x100000
/**
 * Received instance ids must be below this limit, so that a node can always pick a higher id than any it has accepted.
 */
const ID_LIMIT = 0x10000000000000

/** The largest valid generation. */
export const MAX_GENERATION: number = ID_LIMIT / PER_GENERATION - 1

/** Returns a random instance id within a generation. */
export function instanceId(generation: number, random: () => number): number {
  return generation * PER_GENERATION + randomInt(random, PER_GENERATION)
}

/** Returns a random instance id that is one generation later than `instance`. */
export function nextInstanceId(instance: number, random: () => number): number {
  return instanceId(Math.floor(instance / PER_GENERATION) + 1, random)
}

/** Returns whether a received number is a valid instance id. */
export function isInstanceId(instance: number): boolean {
  return Number.isSafeInteger(instance) && instance >= 0 && instance < ID_LIMIT
}
