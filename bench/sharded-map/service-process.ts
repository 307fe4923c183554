/** An Express service with a rate limit and a session, as in "Migrate from Redis". */
import { scrypt } from 'node:crypto'
import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { RedisStore as RedisSessions } from 'connect-redis'
import express from 'express'
import { rateLimit, type Store } from 'express-rate-limit'
import session from 'express-session'
import { createNode, handleShutdown, type NodeOptions } from 'hearsay'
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
  /** Replaces the node's addresses. */
  readonly network?: Pick<NodeOptions, 'bind' | 'advertise' | 'portCount' | 'join'>
  /** Whether the process crashes once its stores are ready. */
  readonly crashes?: boolean
}

/** Something that happens to a running service. If it ends the process, the request is rejected. */
export type Incident = 'stop' | 'hash' | 'block' | 'leak'

/** The service's HTTP port, and the address for the next process. */
export interface Result {
  readonly port: number
  readonly address: string | undefined
}

const INCIDENTS: Record<Incident, () => unknown> = {
  stop: () => new Promise(() => process.kill(process.pid, 'SIGTERM')),
  hash: () => Promise.all(Array.from({ length: 100 }, () => promisify(scrypt)('password', 'salt', 64))),
  block: () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10_000),
  async leak() {
    for (const kept = []; ; await sleep(10)) kept.push(Array.from({ length: 10_000 }, (_, i) => ({ i })))
  },
}

async function openStores(command: Command): Promise<[session.Store, Store, string | undefined]> {
  const { system, address, dataDir, network } = command
  if (!system.startsWith('redis')) {
    const options = { bind: `${HOSTS.local}:0`, advertise: HOSTS.remote, key: Buffer.alloc(32, 1), join: address ?? [] }
    const node = await createNode({ ...options, ...network, dataDir, plugins: [shardedMap()] })
    handleShutdown(node)
    const limiter = system.startsWith('never-waits') ? { timeoutMs: 0 } : {}
    const maps = [node.shardedMap('sessions'), node.shardedMap('limits')] as const
    await Promise.all(maps.map((map) => map.ready()))
    return [new SessionStore(maps[0]), new RateLimitStore(maps[1], limiter), node.address]
  }
  const client = await createClient({ url: `redis://${address}` }).connect()
  const sendCommand = (...args: string[]): Promise<string> => client.sendCommand(args)
  return [new RedisSessions({ client, disableTouch: system !== 'redis' }), new RedisLimits({ sendCommand }), address]
}

serveParent<Command | Incident, Result | undefined>(async (command) => {
  if (typeof command === 'string') return void (await INCIDENTS[command]())
  const [sessions, limits, address] = await openStores(command)
  if (command.crashes) process.exit(1)
  const cookie = { maxAge: 3_600_000 }
  const server = express()
    .use(
      rateLimit({ store: limits, windowMs: 60_000, limit: 1e9, keyGenerator: ({ query }) => query['user'] as string }),
    )
    .use(session({ store: sessions, secret: 'x'.repeat(32), resave: false, saveUninitialized: false, cookie }))
    .get('/:action', ({ params: { action }, query, session: current }, response, next) => {
      const respond = (error?: unknown): unknown => (error ? next(error) : response.end(Reflect.get(current, 'user')))
      if (action === 'write') Object.assign(current, { seen: performance.now() })
      if (action === 'login') Object.assign(current, { user: query['user'], csrf: 'c'.repeat(64) }).save(respond)
      else if (action === 'logout') current.destroy(respond)
      else respond()
    })
    .listen(0, '127.0.0.1')
  server.keepAliveTimeout = 0
  await once(server, 'listening')
  return { port: (server.address() as AddressInfo).port, address }
})
