import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { promisify } from 'node:util'
import cookie11 from '@fastify/cookie'
import session11 from '@fastify/session'
import { RedisStore } from 'connect-redis'
import express from 'express'
import session from 'express-session'
import fastify5 from 'fastify'
import fastify4 from 'fastify-4'
import cookie9 from 'fastify-cookie-9'
import session10 from 'fastify-session-10'
import session11_1 from 'fastify-session-11.1'
import { createClient } from 'redis'
import { SessionStore } from '../../packages/hearsay/src/adapters/express-session/index.ts'
import { createNode } from '../../packages/hearsay/src/index.ts'
import { shardedMap } from '../../packages/hearsay/src/plugins.ts'
import { pick, randomStream } from '../simulation/whole-node/plan.ts'
import type { Parity, Step } from './parity.ts'

const HOUR_MS = 3_600_000
const SECRET = 's'.repeat(32)
const IDS = ['a', 'b', 'https://issuer.example|user', 'ü'.repeat(600), 'sha256:a']
const VALUES: readonly unknown[] = [
  1,
  'half an emoji \ud83d',
  null,
  new Date(0),
  { toJSON: () => 'id' },
  { list: [1, {}] },
]
const ACTIONS = [
  'read',
  'write',
  'write',
  'save',
  'reload',
  'touch',
  'regenerate',
  'destroy',
  'unset',
  'expire',
] as const
const DIFFERENCES = [
  'a session that was loaded before a logout is not saved again, so that a running request cannot undo the logout',
  'a session outlives its lifetime by up to 1%, which saves most writes of renewals',
  'a session without a lifetime expires after a day, as with connect-redis, and not never, as with MemoryStore',
  'a full map evicts idle sessions, so that users can still log in; Redis refuses new ones by default',
]
const FASTIFY_DIFFERENCE =
  "an idGenerator must not repeat a destroyed session's id: the store cannot tell that from a running request"

type Random = () => number
type Action = (typeof ACTIONS)[number]
/** Sends a request with a cookie. Returns the response's body, and its new cookie if it sets one. */
type Site = (action: Action, cookie: string) => Promise<{ body: string; cookie: string | undefined }>
/** Starts a web server on a store, or on the framework's own store. Equal random streams give equal options. */
type Framework = (store: session.Store | undefined, random: Random, stack: Closers) => Promise<Site>
type Closers = (() => unknown)[]

/** Does what a route does with a session of either framework, and returns the session's data. */
async function act(action: Action, request: { session: session.Session & { visits?: number } }): Promise<string> {
  const current = request.session
  if (action === 'write' || action === 'save') current.visits = (current.visits ?? 0) + 1
  if (action === 'touch') current.touch()
  if (action === 'expire') current.cookie.expires = new Date(1000)
  if (action === 'unset') Object.assign(request, { session: null })
  if (action === 'save' || action === 'reload' || action === 'regenerate' || action === 'destroy')
    await new Promise((resolve) => current[action](resolve))
  return String(request.session?.visits)
}

const onExpress: Framework = async (store, random, closers) => {
  const flag = (): boolean => pick([true, false], random)
  const options = { resave: flag(), rolling: flag(), saveUninitialized: flag(), secret: SECRET, store }
  const lifetime = flag() ? { maxAge: HOUR_MS } : {}
  const genid = flag() ? { genid: () => crypto.randomUUID().repeat(10) } : {}
  const server = express()
    .use(session({ ...options, ...genid, cookie: lifetime, unset: pick(['keep', 'destroy'] as const, random) }))
    .use((request, response) => void act(request.path.slice(1) as Action, request).then((body) => response.send(body)))
    .listen(0, '127.0.0.1')
  closers.push(() => server.close())
  await once(server, 'listening')
  return async (action, cookie) => {
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/${action}`
    const response = await fetch(url, { headers: { cookie } })
    return { body: await response.text(), cookie: response.headers.getSetCookie()[0] }
  }
}

function onFastify(create: unknown, cookiePlugin: unknown, sessionPlugin: unknown): Framework {
  return async (store, random, closers) => {
    const flag = (): boolean => pick([true, false], random)
    const app = (create as typeof fastify5)()
    closers.push(() => app.close())
    await app.register(cookiePlugin as typeof cookie11)
    await app.register(sessionPlugin as typeof session11, {
      ...(store && { store: store as never }),
      secret: SECRET,
      rolling: flag(),
      saveUninitialized: flag(),
      cookiePrefix: pick(['', 's:'], random),
      cookie: { secure: false, ...(flag() && { maxAge: HOUR_MS }) },
    })
    app.get('/*', (request) => act(request.url.slice(1) as Action, request as never))
    return async (action, cookie) => {
      const { body, headers } = await app.inject({ url: `/${action}`, headers: { cookie } })
      return { body, cookie: [headers['set-cookie']].flat()[0] }
    }
  }
}

/** Lets three browsers use a site on each store. They keep sending old cookies, as a thief would. */
async function compareSites(framework: Framework, stores: Stores, seed: number, closers: Closers): Promise<Step[]> {
  const random = randomStream(seed, 'requests')
  const steps: Step[] = []
  for (const round of ['first', 'second']) {
    const sides = []
    for (const store of stores)
      sides.push({ site: await framework(store, randomStream(seed, round), closers), cookies: ['', '', ''] })
    for (let i = 0; i < 40; i++) {
      const browser = pick([0, 1, 2], random)
      const action = pick(ACTIONS, random)
      const results = []
      for (const { site, cookies } of sides) {
        const { body, cookie } = await site(action, cookies[browser] as string)
        results.push({ body, setsCookie: cookie !== undefined })
        if (cookie !== undefined && !cookie.includes('=;')) cookies[browser] = cookie.split(';')[0] as string
      }
      steps.push({ operation: `browser ${browser}: ${action}`, ours: results[0], original: results[1] })
    }
  }
  return steps
}

/** Calls the methods of the store contract directly, as other libraries and scripts do. */
async function compareCalls(stores: readonly session.Store[], seed: number): Promise<Step[]> {
  const random = randomStream(seed, 'calls')
  const steps: Step[] = []
  for (let i = 0; i < 120; i++) {
    const method = pick(
      ['set', 'set', 'set', 'get', 'get', 'get', 'touch', 'destroy', 'destroy', 'all', 'clear'],
      random,
    )
    const id = pick(IDS, random)
    const expires = new Date(Date.now() + pick(method === 'set' ? [HOUR_MS, -HOUR_MS] : [HOUR_MS], random))
    const cookie = pick([{ originalMaxAge: HOUR_MS, expires }, { expires: Number(expires) }, {}], random)
    const data = { cookie, value: pick(VALUES, random) }
    const args = { set: [id, data], touch: [id, data], get: [id], destroy: [id] }[method] ?? []
    const results = []
    for (const store of stores) {
      const result: unknown = await promisify(Reflect.get(store, method)).call(store, ...args)
      const found = (method === 'all' ? Object.values(result as object) : [result ?? []].flat()) as (typeof data)[]
      results.push(found.map(({ value }) => JSON.stringify(value)).sort())
    }
    steps.push({ operation: `${method} ${id.slice(0, 30)}`, ours: results[0], original: results[1] })
  }
  return steps
}

type Stores = readonly [ours: session.Store, original: session.Store | undefined]

function parityOf(host: string, framework: Framework, needsRedis: boolean): Parity {
  const isExpress = framework === onExpress
  return {
    name: `${host} against ${needsRedis ? 'connect-redis' : 'its store in memory'}`,
    needsRedis,
    differences: isExpress ? DIFFERENCES : [...DIFFERENCES, FASTIFY_DIFFERENCE],
    async run(seed, url) {
      const node = await createNode({ bind: '127.0.0.1:0', plugins: [shardedMap()] })
      const client = needsRedis ? await createClient({ url }).connect() : undefined
      const closers: Closers = [() => node.close(), () => client?.close()]
      const open = (name: string): Stores => [
        new SessionStore(node.shardedMap(name)),
        client && new RedisStore({ client, prefix: `${host} ${seed} ${name}:` }),
      ]
      try {
        const steps = await compareSites(framework, open('site'), seed, closers)
        const [ours, original = new session.MemoryStore()] = open('calls')
        return isExpress ? [...steps, ...(await compareCalls([ours, original], seed))] : steps
      } finally {
        for (const close of closers.reverse()) await close()
      }
    },
  }
}

export const parities: Parity[] = [
  parityOf('express-session 1', onExpress, false),
  parityOf('express-session 1', onExpress, true),
  parityOf('@fastify/session 10', onFastify(fastify4, cookie9, session10), false),
  parityOf('@fastify/session 11', onFastify(fastify5, cookie11, session11), false),
  // version 11.2 refuses connect-redis, which has no compareAndSet()
  parityOf('@fastify/session 11.1', onFastify(fastify5, cookie11, session11_1), true),
]
