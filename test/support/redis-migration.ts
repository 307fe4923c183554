/** The servers and commands with which the tests of `hearsay map import` move from Redis to a map. */
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { RedisStore } from 'connect-redis'
import express from 'express'
import session, { type Store } from 'express-session'
import { createNode, type HearsayNode } from 'hearsay'
import { SessionStore } from 'hearsay/express-session'
import { type ShardedMap, type ShardedMapApi, shardedMap } from 'hearsay/plugins'
import { Redis } from 'ioredis'
import { createClient } from 'redis'
import { onTestFinished } from 'vitest'
import { type Agent, createAgent } from '../../packages/agent/src/index.ts'
import { TestProcess } from './child-process.ts'
import { PeerServer } from './peer-server.ts'
import { HEARSAY } from './project.ts'
import { runCli } from './run-cli.ts'
import type { ProgramResult } from './run-program.ts'
import { waitUntil } from './wait-until.ts'

export const HOUR_MS = 3_600_000

/** Starts a Redis for one test. */
export async function startRedis(
  args: readonly string[] = [],
  password = '',
): Promise<{ server: PeerServer; redis: Redis; url: string }> {
  const server = await PeerServer.start('redis-server', args)
  const url = `redis://${server.address}`
  const redis = new Redis(url, { password }).on('error', () => {})
  onTestFinished(async () => {
    redis.disconnect()
    await server.kill()
  })
  return { server, redis, url }
}

type ImportArguments = [url: string, format: string, ...args: string[]]
type Send = (path: string, cookie?: string) => Promise<{ text: string; cookie: string }>

/** A cluster with the map `m`, and the commands that import into that map. */
export interface ImportCluster {
  readonly map: ShardedMap
  readonly agent: Agent
  readonly nodes: readonly (HearsayNode & ShardedMapApi)[]
  readonly seed: string
  readonly command: (...args: ImportArguments) => string[]
  readonly run: (...args: ImportArguments) => Promise<ProgramResult>
  readonly follow: (...args: ImportArguments) => Promise<Follower>
}

/** The old and the new application, besides their Redis and their cluster. */
export interface Migration extends ImportCluster, Awaited<ReturnType<typeof startRedis>> {
  readonly old: Send
  readonly next: Send
  /** Logs a user in on the old side, and resolves with the cookie. */
  readonly logIn: (user: string) => Promise<string>
  /** Asks the new side for the users of some cookies. */
  readonly users: (...cookies: string[]) => Promise<string[]>
}

/** Starts an agent, and two members with the map `m`. */
export async function startCluster(): Promise<ImportCluster> {
  const agent = await createAgent({ name: 'agent', bind: '127.0.0.1:0', http: '127.0.0.1:0' })
  const start = (name: string) =>
    createNode({ name, bind: '127.0.0.1:0', join: agent.node.address, plugins: [shardedMap()] })
  const nodes = [await start('first'), await start('second')] as const
  onTestFinished(async () => void (await Promise.all([agent, ...nodes].map((one) => one.close()))))
  const map = nodes[0].shardedMap('m')
  await Promise.all(nodes.map((node) => node.shardedMap('m').ready()))
  const command = (url: string, format: string, ...args: string[]): string[] => [
    'map',
    'import',
    'm',
    '--from',
    url,
    '--as',
    format,
    ...args,
    '--http',
    agent.httpAddress as string,
  ]
  return {
    map,
    agent,
    nodes,
    seed: nodes[0].address,
    command,
    run: (...args) => runCli(command(...args)),
    follow: (...args) => Follower.start(command(...args)),
  }
}

/** Starts an Express application. Returns a function that sends a request with a cookie. */
async function serve(store: Store): Promise<Send> {
  const app = express()
  app.use(session({ store, secret: 'secret', resave: false, saveUninitialized: false, cookie: { maxAge: HOUR_MS } }))
  app.get('/login/:user', (request, response) => {
    Object.assign(request.session, { user: request.params.user })
    request.session.save(() => response.end())
  })
  app.get('/logout', (request, response) => void request.session.destroy(() => response.end()))
  app.get('/me', (request, response) => void response.end(Reflect.get(request.session, 'user') ?? 'nobody'))
  const server = app.listen(0, '127.0.0.1')
  await once(server, 'listening')
  onTestFinished(() => server[Symbol.asyncDispose]())
  return async (path, cookie = '') => {
    const response = await fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}${path}`, {
      headers: { cookie },
    })
    return { text: await response.text(), cookie: response.headers.get('set-cookie')?.split(';')[0] ?? '' }
  }
}

/** Starts an application with connect-redis, and its successor with a map. */
export async function startMigration(): Promise<Migration> {
  const { url, redis, server } = await startRedis()
  const cluster = await startCluster()
  const client = await createClient({ url })
    .on('error', () => {})
    .connect()
  onTestFinished(() => client.destroy())
  const old = await serve(new RedisStore({ client }))
  const next = await serve(new SessionStore(cluster.map))
  const logIn = async (user: string): Promise<string> => (await old(`/login/${user}`)).cookie
  const users = (...cookies: string[]): Promise<string[]> =>
    Promise.all(cookies.map(async (cookie) => (await next('/me', cookie)).text))
  return { ...cluster, url, redis, server, old, next, logIn, users }
}

/** Saves a session as connect-redis does. */
export function saveSession(
  redis: Pick<Redis, 'set'>,
  id: string,
  cart: string,
  ttlMs: number = HOUR_MS,
): Promise<unknown> {
  return redis.set(`sess:${id}`, JSON.stringify({ cookie: { originalMaxAge: ttlMs, path: '/' }, cart }), 'PX', ttlMs)
}

/** Returns the cart of each session, or undefined if it has ended. */
export function cartsOf(store: SessionStore, ids: readonly string[]): Promise<unknown[]> {
  return Promise.all(ids.map(async (id): Promise<unknown> => Reflect.get((await store.get(id)) ?? {}, 'cart')))
}

/** A process that runs an import with `--follow`. */
export class Follower extends TestProcess {
  /** Resolves after the first pass. */
  static async start(args: readonly string[]): Promise<Follower> {
    const follower = new Follower(process.execPath, [HEARSAY, ...args, '--follow'])
    onTestFinished(() => follower.kill())
    await follower.prints('following Redis')
    return follower
  }

  async prints(text: string): Promise<void> {
    const isOver = (): boolean => this.output.includes(text) || this.child.stderr?.closed === true
    await waitUntil(`it prints "${text}"`, isOver, { timeoutMs: 40_000, seen: () => this.output })
    if (!this.output.includes(text)) throw new Error(`it has ended without printing "${text}": ${this.output}`)
  }

  /** Resolves with the exit code. */
  async interrupt(): Promise<number | null> {
    this.signal('SIGINT')
    await this.closed
    return this.child.exitCode
  }
}

/** Gives changing servers one address, as a restart or a managed failover does. */
export async function startProxy(first: PeerServer): Promise<{ url: string; switchTo(next?: PeerServer): void }> {
  const sockets = new Set<Socket>()
  let current: PeerServer | undefined = first
  const proxy = createServer((client) => {
    if (current === undefined) return void client.destroy()
    const server = connect(Number(current.address.split(':')[1]), '127.0.0.1')
    for (const [from, to] of [
      [client, server],
      [server, client],
    ] as const) {
      sockets.add(from.setNoDelay())
      from.on('error', () => {}).on('close', () => sockets.delete(from) && to.destroy())
      from.pipe(to)
    }
  }).listen(0, '127.0.0.1')
  await once(proxy, 'listening')
  const switchTo = (next?: PeerServer): void => {
    current = next
    for (const socket of sockets) socket.destroy()
  }
  onTestFinished(() => {
    switchTo()
    proxy.close()
  })
  return { url: `redis://127.0.0.1:${(proxy.address() as AddressInfo).port}`, switchTo }
}
