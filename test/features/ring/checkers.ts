import { CACHE_CHECKERS } from './check-cache.ts'
import { RING_CHECKERS } from './check-ring.ts'
import { SINGLETON_CHECKERS } from './check-singleton.ts'
import type { ShardingChecker } from './history.ts'

/** All checkers of the ring, the singleton and the cache. */
export const SHARDING_CHECKERS: readonly ShardingChecker[] = [
  ...RING_CHECKERS,
  ...SINGLETON_CHECKERS,
  ...CACHE_CHECKERS,
]
