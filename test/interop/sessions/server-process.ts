/** A web server with sessions and a rate limit, set up as the guide says. Arguments: `hearsay` or `redis`, and an address. */
import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { callbackify } from 'node:util'
import express from 'express'
import { rateLimit, type Store } from 'express-rate-limit'
import session from 'express-session'
import { createNode, handleShutdown } from 'hearsay'
import { RateLimitStore } from 'hearsay/express-rate-limit'
import { SessionStore } from 'hearsay/express-session'
import { shardedMap } from 'hearsay/plugins'
import { Redis } from 'ioredis'

/** The message that the server sends when it is ready. */
export interface Started {
  readonly port: number
  readonly address: string
}

const HOUR_MS = 3_600_000
const [backend, address = ''] = process.argv.slice(2)
const app = express()
const server = app.listen(0, '127.0.0.1')
await once(server, 'listening')
const { sessions, limits, seed } = backend === 'redis' ? useRedis() : await useHearsay()

const limiter = rateLimit({
  store: limits,
  windowMs: HOUR_MS,
  limit: 1e9,
  keyGenerator: ({ query }) => query['client'] as string,
})
app.get('/count', limiter, (request, response) => void response.json(Reflect.get(request, 'rateLimit').used))
app.use(
  session({ store: sessions, secret: 'test', resave: false, saveUninitialized: false, cookie: { maxAge: HOUR_MS } }),
)
app.get('/login', (request, response) => void response.json(Object.assign(request.session, { user: 'asha' }).user))
app.get('/logout', (request, response, next) =>
  request.session.destroy((error) => (error ? next(error) : response.json(null))),
)
app.get('/me', ({ query, session: current }, response) => {
  setTimeout(() => response.json(Reflect.get(current, 'user') ?? null), Number(query['ms'] ?? 0))
})
process.on('disconnect', () => process.exit())
process.send?.({ port: (server.address() as AddressInfo).port, address: seed } satisfies Started)

interface Stores {
  readonly sessions: session.Store
  readonly limits: Store
  readonly seed: string
}

async function useHearsay(): Promise<Stores> {
  const join = address.split(',').filter(Boolean)
  const node = await createNode({ bind: '127.0.0.1:0', key: Buffer.alloc(32, 1), join, plugins: [shardedMap()] })
  const maps = [node.shardedMap('sessions'), node.shardedMap('limits')] as const
  handleShutdown(node, { server })
  await Promise.all(maps.map((map) => map.ready()))
  return { sessions: new SessionStore(maps[0]), limits: new RateLimitStore(maps[1]), seed: node.address }
}

/** The commands that connect-redis and rate-limit-redis send. */
function useRedis(): Stores {
  const redis = new Redis(`redis://${address}`)
  const reply = (work: Promise<unknown>, callback?: (error: unknown, result?: never) => void): void =>
    callbackify(() => work as Promise<never>)(callback ?? (() => {}))
  class RedisStore extends session.Store {
    get: session.Store['get'] = (id, callback) =>
      reply(
        redis.get(id).then((json) => JSON.parse(json ?? 'null')),
        callback,
      )
    set: session.Store['set'] = (id, data, callback) =>
      reply(redis.set(id, JSON.stringify(data), 'PX', HOUR_MS), callback)
    destroy: session.Store['destroy'] = (id, callback) => reply(redis.del(id), callback)
    override touch(id: string, _: unknown, callback?: () => void): void {
      reply(redis.pexpire(id, HOUR_MS), callback)
    }
  }
  const counts: Store = {
    increment: async (key) => ({ totalHits: await redis.incr(key), resetTime: undefined }),
    decrement: () => {},
    resetKey: () => {},
  }
  process.on('SIGTERM', () => server.close(() => process.exit()))
  return { sessions: new RedisStore(), limits: counts, seed: address }
}
