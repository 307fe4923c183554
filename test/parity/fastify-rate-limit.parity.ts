import current, { type RateLimitPluginOptions } from '@fastify/rate-limit'
import { type FastifyInstance, fastify } from 'fastify'
import { createStore } from '../../packages/hearsay/src/adapters/fastify-rate-limit/index.ts'
import { HOUR } from '../simulation/whole-node/plan.ts'
import { loadHost } from './hosts.ts'
import { hoursOf, type MapRun, mapParity } from './map-run.ts'
import type { Parity } from './parity.ts'

const ROUTES = {
  '/global': undefined,
  '/own': { max: 1, timeWindow: '3 hours', ban: 2 },
  '/continue': { continueExceeding: true },
  '/backoff': { exponentialBackoff: true },
  '/computed': { max: (_: unknown, key: string) => key.length % 3, timeWindow: () => 4 * HOUR },
  '/group': { groupId: 'group' },
}
const URLS = [...Object.keys(ROUTES), '/manual', '/manual/read', '/manual/refund']
/** The longest window that both sides can represent, in hours. */
const MAX_HOURS = 1e6

async function open(plugin: typeof current, options: RateLimitPluginOptions): Promise<FastifyInstance> {
  const app = fastify()
  await app.register(plugin, { ...options, keyGenerator: ({ headers }) => String(headers['client']) })
  for (const [url, rateLimit] of Object.entries(ROUTES))
    app.get(url, rateLimit ? { config: { rateLimit } } : {}, () => 'ok')
  const manual = app.createRateLimit({ max: 2 })
  for (const [url, how] of Object.entries({ '': {}, '/read': { increment: false }, '/refund': { refund: true } }))
    app.get(`/manual${url}`, { config: { rateLimit: false } }, async (request) => {
      const result = await manual(request, how)
      return result.isAllowed || [result.isExceeded, result.remaining, hoursOf(result.ttl)]
    })
  await app.ready()
  return app
}

async function generate(run: MapRun, plugin: typeof current): Promise<void> {
  const options = { max: run.pick([1, 2]), timeWindow: run.pick([2, 5]) * HOUR }
  const ours = await Promise.all(run.maps.map((map) => open(plugin, { ...options, store: createStore(map) })))
  const original = await open(plugin, { ...options, redis: run.redis })
  for (let step = 0; step < 120; step++) {
    const url = run.pick(URLS)
    const client = run.pick(['a', 'a', 'a', 'b|c'])
    if (step % 30 === 29) await run.wait(run.pick([1, 2, 3]))
    await run.compare(`${url} of ${client}`, { ours, original }, async (app) => {
      // The count must not return to 0, after which Redis would start the window again.
      if (url === '/manual/refund' && run.redis)
        for (let i = 0; i < 2; i++) await app.inject({ url: '/manual', headers: { client } })
      const { statusCode, headers, body } = await app.inject({ url, headers: { client } })
      const hours = Math.min(MAX_HOURS, hoursOf(1000 * Number(headers['x-ratelimit-reset'] ?? 0)))
      // The store in memory reports a backoff, but ends the window after `timeWindow` all the same.
      if (url === '/backoff' && run.redis === undefined && step >= 29) return undefined
      return [statusCode, headers['x-ratelimit-remaining'], hours, statusCode === 200 && body]
    })
  }
  await Promise.all([...ours, original].map((app) => app.close()))
}

const IN_MEMORY = [
  'exponentialBackoff prolongs the window, as with Redis. The store in memory only reports the longer time.',
  'Limiters from createRateLimit() with equal max and timeWindow share their counts, because nothing else identifies them across processes. With Redis, all of them do.',
]
const IN_REDIS = [
  'Limiters from createRateLimit() with another max or timeWindow count separately, as in memory. With Redis, a short window resets the others.',
  'A window keeps its end after a refund to 0, as in memory. With Redis, the next request starts it again.',
  'A backoff ends after 300 years at the latest.',
  'The plugin does not pass nameSpace to a store. The option prefix takes its place.',
]

export const parities: Parity[] = [
  mapParity(
    { name: '@fastify/rate-limit 11 against its store in memory', needsRedis: false, differences: IN_MEMORY },
    (run) => generate(run, current),
  ),
  mapParity(
    { name: '@fastify/rate-limit 11 against its Redis store', needsRedis: true, differences: IN_REDIS },
    (run) => generate(run, current),
  ),
  mapParity(
    { name: '@fastify/rate-limit 10 against its Redis store', needsRedis: true, differences: [] },
    async (run) => generate(run, await loadHost<typeof current>('fastify-rate-limit-10')),
  ),
]
