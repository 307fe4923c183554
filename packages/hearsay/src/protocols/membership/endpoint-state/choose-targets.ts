import { below, unit } from '../../../base/rng.ts'
import type { PeerId } from '../../../core/env.ts'

/** Everybody else, by what is believed of them; seeds are so besides. */
export interface Contacts {
  readonly live: readonly PeerId[]
  readonly unreachable: readonly PeerId[]
  readonly seeds: readonly PeerId[]
}

/**
 * Whom to gossip with in a round (Cassandra, Gossiper.java): one who lives; with the chance of their share one who is
 * unreachable, in case it is back; and a seed, unless one was drawn already, so that parts of a cluster that do not know
 * one another meet there.
 */
export function chooseTargets({ live, unreachable, seeds }: Contacts, random: () => number): Set<PeerId> {
  const first = live[below(random, live.length)]
  const targets = new Set<PeerId>()
  if (first !== undefined) targets.add(first)
  const lost = unreachable[below(random, unreachable.length)]
  if (lost !== undefined && unit(random) < unreachable.length / (live.length + 1)) targets.add(lost)
  const hasSeed = first !== undefined && seeds.includes(first)
  const seed = seeds[below(random, seeds.length)]
  const isDrawn = live.length === 0 || unit(random) <= seeds.length / (live.length + unreachable.length)
  if (seed !== undefined && isDrawn && (!hasSeed || live.length < seeds.length)) targets.add(seed)
  return targets
}
