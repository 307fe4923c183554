/** A web server with sessions and a rate limit, set up as the guide says. Arguments: `hearsay` or `redis`, and an address. */
import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { RedisStore as RedisSessions } from 'connect-redis'
import express from 'express'
import { rateLimit, type Store } from 'express-rate-limit'
import session from 'express-session'
import { createNode, handleShutdown } from 'hearsay'
import { RateLimitStore } from 'hearsay/express-rate-limit'
import { SessionStore } from 'hearsay/express-session'
import { shardedMap } from 'hearsay/plugins'
import { RedisStore as RedisLimits } from 'rate-limit-redis'
import { createClient } from 'redis'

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
const { sessions, limits, seed } = backend === 'redis' ? await useRedis() : await useHearsay()

/** Counts by the parameter `client`. */
function limiter(store: Store, limit = 1e9): express.RequestHandler {
  return rateLimit({ store, windowMs: HOUR_MS, limit, keyGenerator: ({ query }) => query['client'] as string })
}

const showCount: express.RequestHandler = (request, response) =>
  void response.json(Reflect.get(request, 'rateLimit').used)
const usual = limits('usual')
app.get('/count', limiter(limits('counted')), showCount)
app.get('/usual', limiter(usual), showCount)
app.get(
  '/total',
  async ({ query }, response) => void response.json((await usual.get?.(query['client'] as string))?.totalHits),
)
app.get('/limited', limiter(limits('limited'), 100), showCount)
app.get('/block', (_, response) => {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 3000)
  response.json(null)
})
app.use(
  session({ store: sessions, secret: 'test', resave: false, saveUninitialized: false, cookie: { maxAge: HOUR_MS } }),
)
app.get('/login', (request, response) => void response.json(Object.assign(request.session, { user: 'asha' }).user))
app.get('/remember', ({ query, session: current }, response) => {
  Object.assign(current, { returnTo: 'x'.repeat(Number(query['bytes'])) })
  current.save((error?: { code: string }) => response.json(error?.code ?? null))
})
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
  readonly limits: (prefix: string) => Store
  readonly seed: string
}

async function useHearsay(): Promise<Stores> {
  const join = address.split(',').filter(Boolean)
  const node = await createNode({ bind: '127.0.0.1:0', key: Buffer.alloc(32, 1), join, plugins: [shardedMap()] })
  const maps = [node.shardedMap('sessions'), node.shardedMap('limits')] as const
  handleShutdown(node, { server })
  await Promise.all(maps.map((map) => map.ready()))
  return {
    sessions: new SessionStore(maps[0]),
    limits: (prefix) => new RateLimitStore(maps[1], { prefix }),
    seed: node.address,
  }
}

async function useRedis(): Promise<Stores> {
  const client = await createClient({ url: `redis://${address}` }).connect()
  const sendCommand = (...command: string[]): Promise<string> => client.sendCommand(command)
  process.on('SIGTERM', () => server.close(() => process.exit()))
  return {
    sessions: new RedisSessions({ client }),
    limits: (prefix) => new RedisLimits({ prefix, sendCommand }),
    seed: address,
  }
}
