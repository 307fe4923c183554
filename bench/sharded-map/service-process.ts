/** An Express service with a rate limit and a session, as in "Migrate from Redis". */
import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { RedisStore as RedisSessions } from 'connect-redis'
import express from 'express'
import { rateLimit, type Store } from 'express-rate-limit'
import session from 'express-session'
import { createNode } from 'hearsay'
import { RateLimitStore } from 'hearsay/express-rate-limit'
import { SessionStore } from 'hearsay/express-session'
import { shardedMap } from 'hearsay/plugins'
import { RedisStore as RedisLimits } from 'rate-limit-redis'
import { createClient } from 'redis'
import { HOSTS } from '../support/delayed-link.ts'
import { serveParent } from '../support/forked-process.ts'

/** Where the sessions and the counts are. A limiter that never waits has `timeoutMs: 0`. */
export type System = 'redis' | 'redis-disable-touch' | `${'exact' | 'never-waits'}${'' | '-on-disk'}`

/** Starts the service. `address` is that of Redis, or of a seed. */
export interface Command {
  readonly system: System
  readonly address: string | undefined
  readonly dataDir: string | undefined
}

/** The service's HTTP port, and the address for the next process. */
export interface Result {
  readonly port: number
  readonly address: string | undefined
}

async function openStores({ system, address, dataDir }: Command): Promise<[session.Store, Store, string | undefined]> {
  if (!system.startsWith('redis')) {
    const options = { bind: `${HOSTS.local}:0`, advertise: HOSTS.remote, key: Buffer.alloc(32, 1), join: address ?? [] }
    const node = await createNode({ ...options, dataDir, plugins: [shardedMap()] })
    const limiter = system.startsWith('never-waits') ? { timeoutMs: 0 } : {}
    const maps = [node.shardedMap('sessions'), node.shardedMap('limits')] as const
    await Promise.all(maps.map((map) => map.ready()))
    return [new SessionStore(maps[0]), new RateLimitStore(maps[1], limiter), node.address]
  }
  const client = await createClient({ url: `redis://${address}` }).connect()
  const sendCommand = (...command: string[]): Promise<string> => client.sendCommand(command)
  return [new RedisSessions({ client, disableTouch: system !== 'redis' }), new RedisLimits({ sendCommand }), address]
}

serveParent<Command, Result>(async (command) => {
  const [sessions, limits, address] = await openStores(command)
  const cookie = { maxAge: 3_600_000 }
  const server = express()
    .use(
      rateLimit({ store: limits, windowMs: 60_000, limit: 1e9, keyGenerator: ({ query }) => query['user'] as string }),
    )
    .use(session({ store: sessions, secret: 'x'.repeat(32), resave: false, saveUninitialized: false, cookie }))
    .get('/:action', ({ params: { action }, query, session: current }, response) => {
      if (action === 'login') Object.assign(current, { user: query['user'], csrf: 'c'.repeat(64) })
      if (action === 'write') Object.assign(current, { seen: performance.now() })
      response.end(Reflect.get(current, 'user'))
    })
    .listen(0, '127.0.0.1')
  server.keepAliveTimeout = 0
  await once(server, 'listening')
  return { port: (server.address() as AddressInfo).port, address }
})
