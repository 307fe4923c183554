import type { HearsayNode } from 'hearsay'
import type { Ring, ring } from 'hearsay/plugins'
import { RateLimiterMemory } from 'rate-limiter-flexible'

/**
 * Limits the requests per key across the cluster. Each key is counted on its owner, and its count moves in a deploy.
 *
 * @returns A ring whose `request(key)` counts one request, and resolves with 0 or with the milliseconds to wait.
 */
export function rateLimit(node: HearsayNode<[ReturnType<typeof ring>]>, perMinute: number): Ring<undefined, number> {
  const limiter = new RateLimiterMemory({ points: perMinute, duration: 60 })
  return node.ring<undefined, number, { used: number; remainingMs: number }>('rate-limit', {
    async handle(key) {
      const { consumedPoints, msBeforeNext } = await limiter.penalty(key) // as consume(), but does not reject
      return consumedPoints > perMinute ? msBeforeNext : 0
    },
    state: {
      keys: () => limiter.dump().storage.map(({ key }) => String(key)),
      async get(key) {
        const count = await limiter.get(key)
        if (count === null || count.msBeforeNext <= 0) return undefined
        return { used: count.consumedPoints, remainingMs: count.msBeforeNext }
      },
      set: (key, { used, remainingMs }) => limiter.set(key, used, remainingMs / 1000),
      delete: (key) => limiter.delete(key),
    },
  })
}
