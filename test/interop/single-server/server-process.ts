// The application of "Migrate from Redis", with routes for the check `single-server` and the benchmark
// `durable-sessions`. It imports its store late, so that it loads only one, and only after the clock has been shifted.
import { appendFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { promisify } from 'node:util'
import express from 'express'
import { rateLimit, type Store } from 'express-rate-limit'
import session from 'express-session'

declare module 'express-session' {
  interface SessionData {
    user: string
  }
}

/** The application's environment variables, besides those that hearsay reads. */
export interface Settings {
  /** A port of 127.0.0.1, or the path of a Unix socket. */
  readonly LISTEN?: string
  /** Replaces hearsay with Redis. */
  readonly REDIS_URL?: string
  /** The `weight` of both maps. */
  readonly WEIGHT?: string
  /** The file to which each `loss` event is appended. */
  readonly LOSS_FILE?: string
  readonly CLOCK_SHIFT_MS?: string
  /** Adds the SIGTERM handler that the application had before it used hearsay. */
  readonly OWN_HANDLER?: 'true'
  /** Makes the process fail, when its sessions are `ready`, or this many milliseconds after `createNode()`. */
  readonly FAIL_AT?: string
  readonly FAIL_WITH?: 'exit' | 'kill' | 'throw'
}

const BATCH = 500
const FAILURES = {
  exit: () => process.exit(1),
  kill: () => process.kill(process.pid, 'SIGKILL'),
  throw() {
    throw new Error('cannot reach the database')
  },
}

const settings = process.env as Settings
const app = express()
const server = createServer(app)

function shiftClock(shiftMs: number): void {
  const realNow = Date.now
  Date.now = () => realNow() + shiftMs
  globalThis.Date = new Proxy(Date, {
    construct: (real, args, target) => Reflect.construct(real, args.length > 0 ? args : [Date.now()], target),
  })
}

async function redisStores(url: string): Promise<[session.Store, Store]> {
  const [sessions, limits, { createClient }] = await Promise.all([
    import('connect-redis'),
    import('rate-limit-redis'),
    import('redis'),
  ])
  const client = await createClient({ url }).connect()
  const sendCommand = (...command: string[]): Promise<string> => client.sendCommand(command)
  return [new sessions.RedisStore({ client }), new limits.RedisStore({ sendCommand })]
}

async function hearsayStores(): Promise<[session.Store, Store]> {
  const [hearsay, { shardedMap }, { SessionStore }, { RateLimitStore }] = await Promise.all([
    import('hearsay'),
    import('hearsay/plugins'),
    import('hearsay/express-session'),
    import('hearsay/express-rate-limit'),
  ])
  const { FAIL_AT: failAt, FAIL_WITH: failure = 'exit', LOSS_FILE: lossFile, WEIGHT: weight = 1 } = settings
  if (failAt !== undefined && failAt !== 'ready') setTimeout(FAILURES[failure], Number(failAt))
  const node = await hearsay.createNode({ ...hearsay.optionsFromEnv(), plugins: [shardedMap()] })
  const sessions = node.shardedMap('sessions', { weight: Number(weight) })
  const limits = node.shardedMap('limits', { weight: Number(weight) })
  if (lossFile) sessions.on('loss', ({ members }) => appendFileSync(lossFile, `${node.name}: ${members.join()}\n`))
  if (failAt === 'ready') void sessions.ready().then(() => setImmediate(FAILURES[failure]))
  app.use(hearsay.createProbes(node, { waitFor: [sessions, limits] }))
  app.get('/members', (_request, response) => {
    response.json({ pid: process.pid, members: node.members().filter(({ status }) => status === 'alive').length })
  })
  hearsay.handleShutdown(node, { server })
  return [new SessionStore(sessions), new RateLimitStore(limits)]
}

/** Calls `action` for `count` session ids, and returns how many calls had a truthy result. */
async function countIds(prefix: string, count: number, action: (id: string) => Promise<unknown>): Promise<number> {
  let total = 0
  for (let from = 0; from < count; from += BATCH) {
    const ids = Array.from({ length: Math.min(BATCH, count - from) }, (_, i) => `${from + i}`.padStart(32, prefix))
    total += (await Promise.all(ids.map(action))).filter(Boolean).length
  }
  return total
}

if (settings.CLOCK_SHIFT_MS) shiftClock(Number(settings.CLOCK_SHIFT_MS))
const [store, limits] = await (settings.REDIS_URL ? redisStores(settings.REDIS_URL) : hearsayStores())
const load = promisify(store.get.bind(store))
const destroy = promisify(store.destroy.bind(store))
const save = (id: string) => promisify(store.set.bind(store))(id, { cookie: {}, user: id.repeat(4) } as never)

app.use(rateLimit({ store: limits, windowMs: 60_000, limit: 1e9, keyGenerator: () => 'everybody' }))
app.use(session({ store, secret: 'a secret', resave: false, saveUninitialized: false }))
app.get('/user', (request, response) => response.json({ user: request.session.user, pid: process.pid }))
app.post('/login/:user', ({ params, query, session: current }, response, next) => {
  current.user = params.user
  if (query['maxAge']) current.cookie.maxAge = Number(query['maxAge'])
  current.save((error) => (error ? next(error) : response.json({}))) // an implicit save can fail after a 200
})
app.post('/logout', ({ session: current }, response, next) => {
  current.destroy((error) => (error ? next(error) : response.json({ user: current.user })))
})
// A request for each of 30,000 sessions would take minutes. These routes add one logout for every ten sessions.
app.post('/bulk/:count', async ({ params }, response) => {
  await countIds('s', Number(params.count), save)
  await countIds('x', Number(params.count) / 10, (id) => save(id).then(() => destroy(id)))
  response.json({})
})
app.get('/bulk/:count', async ({ params }, response) => {
  const kept = await countIds('s', Number(params.count), async (id) => (await load(id))?.user === id.repeat(4))
  response.json({ kept, undone: await countIds('x', Number(params.count) / 10, (id) => load(id)) })
})
app.post('/exit', (_request, response) => response.once('close', () => process.exit(0)).json({}))

// The delay stands for closing a database pool.
if (settings.OWN_HANDLER) process.on('SIGTERM', () => server.close(() => setTimeout(() => process.exit(0), 3)))
const port = Number(settings.LISTEN)
server.listen(Number.isNaN(port) ? { path: settings.LISTEN } : { port, host: '127.0.0.1' })
