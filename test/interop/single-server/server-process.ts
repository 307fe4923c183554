// The application of the check `single-server`. It builds its middleware synchronously, as an existing one does.
import { createServer } from 'node:http'
import express from 'express'
import session from 'express-session'

declare module 'express-session' {
  interface SessionData {
    user: string
  }
}

const { PORT: port, REDIS_URL: url } = process.env
const app = express()
const server = createServer(app)

async function redisStore(): Promise<session.Store> {
  const [{ RedisStore }, { createClient }] = await Promise.all([import('connect-redis'), import('redis')])
  return new RedisStore({ client: await createClient({ url: url as string }).connect() })
}

async function hearsayStore(): Promise<session.Store> {
  const [{ createNode, handleShutdown, optionsFromEnv }, { shardedMap }, { SessionStore }] = await Promise.all([
    import('hearsay'),
    import('hearsay/plugins'),
    import('hearsay/express-session'),
  ])
  const node = createNode({ ...optionsFromEnv(), plugins: [shardedMap()] })
  const sessions = node.then((started) => {
    handleShutdown(started, { server })
    return started.shardedMap('sessions')
  })
  app.get('/ready', async (_request, response) => {
    await (await sessions).ready()
    response.json({
      pid: process.pid,
      members: (await node).members().filter(({ status }) => status === 'alive').length,
    })
  })
  return new SessionStore(sessions)
}

const store = await (url === undefined ? hearsayStore() : redisStore())
app.use(session({ store, secret: 'a secret', resave: false, saveUninitialized: false }))
app.get('/user', (request, response) => response.json({ user: request.session.user ?? null, pid: process.pid }))
app.post('/login/:user', (request, response) => {
  request.session.user = request.params.user
  response.json({})
})
app.post('/logout', (request, response, next) => request.session.destroy((e) => (e ? next(e) : response.json({}))))
app.post('/fill/:count', async ({ params }, response) => {
  const save = (id: string) =>
    new Promise((resolve) => store.set(id, { cookie: {}, user: id.repeat(4) } as never, resolve))
  for (let i = 0; i < Number(params.count); i += 500)
    await Promise.all(Array.from({ length: 500 }, (_, j) => save(`${i + j}`.padStart(32, 's'))))
  response.json({})
})
server.listen(Number(port), '127.0.0.1')
