import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import type { hearsayStorage } from '../../packages/hearsay/src/adapters/better-auth/index.ts'
import type { RateLimitStore } from '../../packages/hearsay/src/adapters/express-rate-limit/index.ts'
import type { SessionStore } from '../../packages/hearsay/src/adapters/express-session/index.ts'
import type { KeyvStore } from '../../packages/hearsay/src/adapters/keyv/index.ts'
import type { hearsayDriver } from '../../packages/hearsay/src/adapters/unstorage/index.ts'
import type { ShardedMap } from '../../packages/hearsay/src/plugins.ts'

/** The adapters of the release that writes the fixture. Version 0.6.0 lacks the optional ones, and backups. */
export interface Adapters {
  readonly SessionStore: typeof SessionStore
  readonly KeyvStore: typeof KeyvStore
  readonly RateLimitStore: typeof RateLimitStore
  readonly hearsayStorage?: typeof hearsayStorage
  readonly hearsayDriver?: typeof hearsayDriver
}

export const MAPS = ['main', 'cache', 'limits'] as const
const DAY_MS = 86_400_000
export const COOKIE: { readonly originalMaxAge: number } = { originalMaxAge: 7 * DAY_MS }
export const AUTH_SESSION: string = JSON.stringify({ session: { token: 'token', userId: 'asha' } })
export const fastifySession = (generation: string): object => ({
  cookie: COOKIE,
  user: 'asha',
  __fastifySessionMetadata: { generation },
})

/**
 * Writes every class of entry into the {@link MAPS}, and backs them up into `folder`. The key `log` changes after its shard's
 * snapshot, so that the shard has a log.
 */
export async function recordClasses(
  open: (name: string) => ShardedMap,
  adapters: Adapters,
  folder: string | undefined,
): Promise<void> {
  const maps = MAPS.map(open)
  const [map, cache, counts] = maps as [ShardedMap, ShardedMap, ShardedMap]
  await Promise.all(maps.map((one) => one.ready()))
  for (const value of ['x'.repeat(2000), 'y'.repeat(2000), 'z'.repeat(2000)]) await map.set('log', value)
  await map.expire('log', DAY_MS)
  await map.set('deleted', 1)
  await map.delete('deleted')

  const sessions = new adapters.SessionStore(map)
  const save = promisify<string, object, void>(sessions.set.bind(sessions))
  for (const id of ['unread', 'read', 'out', 'reused']) await save(id, { cookie: COOKIE, user: id })
  await save('empty', { cookie: COOKIE })
  await save('regenerated', fastifySession('second'))
  for (const id of ['out', 'reused']) await promisify<string, void>(sessions.destroy.bind(sessions))(id)
  await save('reused', { cookie: COOKIE, user: 'again' })
  await promisify(sessions.get.bind(sessions))('read')

  const limits = new adapters.RateLimitStore(counts, { prefix: 'login' })
  limits.init({ windowMs: DAY_MS })
  for (let i = 0; i < 3; i++) await limits.increment('10.0.0.7')

  await Object.assign(new adapters.KeyvStore(cache), { namespace: 'drafts' }).set('a', '{"value":1}')
  const options = folder === undefined ? {} : { evict: true } // the default of 0.6.0
  await Object.assign(new adapters.KeyvStore(cache, options), { namespace: 'pages' }).set('a', '{"value":2}', DAY_MS)
  await adapters.hearsayDriver?.(cache, { base: 'nitro', evict: true }).setItem('page', '{"expires":1}')

  const auth = adapters.hearsayStorage?.(map)
  await auth?.set('token', AUTH_SESSION, 86_400)
  await auth?.set('active-sessions-asha', '[{"token":"token"}]', 86_400)
  await auth?.set('verification:reset', '{"identifier":"reset"}', 86_400)
  await adapters.hearsayDriver?.(map, { base: 'app' }).setItem('user:session:t', '{"sessionToken":"t"}')
  for (const one of [map, counts]) await one.set('last', true) // the counts and the first read reach the disk with it
  if (folder === undefined) return
  mkdirSync(folder, { recursive: true })
  for (const one of maps) await one.backup(join(folder, `${one.name}.backup`))
}
