/** Functions that reduce optional traffic while a node is overloaded. */
import type { Env } from './env.ts'

/**
 * Returns the number of gossip targets. An overloaded node halves `fanout`, but not to less than two, so that gossip
 * still spreads.
 */
export function reducedFanout({ isOverloaded }: Pick<Env, 'isOverloaded'>, fanout: number): number {
  return isOverloaded === true && fanout > 2 ? Math.ceil(fanout / 2) : fanout
}

/** Returns the delay until the next round of periodic repair. The delay is doubled while the node is overloaded. */
export function backedOff({ isOverloaded }: Pick<Env, 'isOverloaded'>, delayMs: number): number {
  return isOverloaded === true ? 2 * delayMs : delayMs
}
