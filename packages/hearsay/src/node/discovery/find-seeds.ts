import type { HostPort } from '../address.ts'
import type { NodeWarning } from '../api.ts'
import { HearsayError } from '../errors.ts'
import { isHost } from './parse-seed.ts'
import type { Seed } from './seed-source.ts'

/** The limit per source. A few seeds are enough, because each one returns the full member list. */
const MAX_SEEDS = 100

/** Resolves seeds to addresses. A source that fails produces a warning and no addresses. */
export async function findSeeds(
  seeds: readonly Seed[],
  warn: (warning: NodeWarning) => void,
): Promise<readonly HostPort[]> {
  const found = await Promise.all(
    seeds.map(async (seed) => {
      if (isHost(seed)) return [seed]
      try {
        return (await seed.find()).slice(0, MAX_SEEDS)
      } catch (error) {
        if (!(error instanceof HearsayError)) throw error
        warn({ code: error.code, message: error.message, peer: seed.text })
        return []
      }
    }),
  )
  return found.flat()
}
