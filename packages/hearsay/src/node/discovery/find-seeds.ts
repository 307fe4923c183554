import type { HostPort } from '../address.ts'
import type { NodeWarning } from '../api.ts'
import { HearsayError } from '../errors.ts'
import { isHost } from './parse-seed.ts'
import type { Seed } from './seed-source.ts'

/** Of one source: whoever is joined tells of the others. Our choice. */
const MAX_SEEDS = 100

/** Where the seeds are now. A source that fails is told by a warning, and stands for nobody. */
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
