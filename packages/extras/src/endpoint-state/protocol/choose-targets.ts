import { randomFloat, randomInt } from 'hearsay-common'
import type { PeerId } from 'hearsay/core'

/** The other endpoints, by status. Seeds may also appear in the other lists. */
export interface Contacts {
  readonly live: readonly PeerId[]
  readonly unreachable: readonly PeerId[]
  readonly seeds: readonly PeerId[]
}

/**
 * Chooses the gossip targets for one round, as in Cassandra's Gossiper.java: one live endpoint; one unreachable
 * endpoint, with a probability based on their share; and possibly a seed if none was chosen yet, so that disjoint
 * groups find each other.
 */
export function chooseTargets({ live, unreachable, seeds }: Contacts, random: () => number): Set<PeerId> {
  const first = live[randomInt(random, live.length)]
  const targets = new Set<PeerId>()
  if (first !== undefined) targets.add(first)
  const candidate = unreachable[randomInt(random, unreachable.length)]
  if (candidate !== undefined && randomFloat(random) < unreachable.length / (live.length + 1)) targets.add(candidate)
  const hasSeed = first !== undefined && seeds.includes(first)
  const seed = seeds[randomInt(random, seeds.length)]
  const shouldTrySeed = live.length === 0 || randomFloat(random) <= seeds.length / (live.length + unreachable.length)
  if (seed !== undefined && shouldTrySeed && (!hasSeed || live.length < seeds.length)) targets.add(seed)
  return targets
}
