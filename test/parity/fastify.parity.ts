import type { AddressInfo } from 'node:net'
import { fastify as fastify5, type FastifyInstance } from 'fastify'
import { fastify as fastify4 } from 'fastify-4'
import { fastifyHearsay } from 'hearsay/fastify'
import { virtualNetwork } from 'hearsay/testing'
import { chooser } from './choose.ts'
import type { Parity, Step } from './parity.ts'

const HOOKS = ['onRequest', 'preValidation', 'preHandler', 'onResponse'] as const
const PATHS = ['/async', '/callback', '/rejects', '/throws', '/nested/rejects', '/missing']

/** Adds routes, and hooks in both of Fastify's styles. Each hook writes to `calls`, and can fail or respond. */
function addRoutes(app: FastifyInstance, calls: string[]): void {
  for (const hook of HOOKS) {
    app.addHook(hook as 'onRequest', async function (request, reply) {
      calls.push(`async ${hook} ${typeof this.inject}`)
      if (request.headers['fail'] === hook) throw new Error(hook)
      return request.headers['respond'] === hook && hook !== 'onResponse' ? reply.code(401).send(hook) : undefined
    })
    app.addHook(hook as 'onRequest', (_request, _reply, done) => {
      calls.push(hook)
      done()
    })
  }
  for (const hook of ['preClose', 'onClose'] as const) app.addHook(hook as 'onClose', async () => void calls.push(hook))
  const fail = (): never => {
    throw Object.assign(new Error('refused'), { statusCode: 409 })
  }
  app.all('/async', async ({ body }) => ({ body }))
  app.all('/callback', (_request, reply) => void setImmediate(() => reply.send('later')))
  app.all('/rejects', async () => fail())
  app.all('/throws', fail)
  void app.register(async (nested) => {
    nested.setErrorHandler(async (error: Error) => ({ handled: error.message }))
    nested.all('/nested/rejects', async () => fail())
  })
}

async function run(create: typeof fastify5, seed: number): Promise<Step[]> {
  const choose = chooser(seed)
  const net = virtualNetwork({ seed })
  const node = await net.createNode()
  const sides = [true, false].map((hasPlugin) => ({ hasPlugin, app: create(), calls: [] as string[] }))
  for (const { hasPlugin, app, calls } of sides) {
    if (hasPlugin) await app.register(fastifyHearsay, { node, signals: false })
    addRoutes(app, calls)
    await app.listen({ host: '127.0.0.1', port: 0 })
  }
  const steps: Step[] = []
  while (steps.length < 30) {
    const path = choose(PATHS)
    const method = choose(['GET', 'HEAD', 'POST'])
    const headers = { [choose(['fail', 'respond', 'other', 'other'])]: choose(HOOKS) }
    const results: unknown[] = []
    for (const { app, calls } of sides) {
      const url = `http://127.0.0.1:${(app.server.address() as AddressInfo).port}${path}`
      const response = await fetch(url, { method, headers, body: method === 'POST' ? 'text' : null })
      const { date: _, ...received } = Object.fromEntries(response.headers)
      results.push([response.status, received, await response.text(), calls.splice(0)])
    }
    steps.push({ operation: `${method} ${path} ${JSON.stringify(headers)}`, ours: results[0], original: results[1] })
  }
  const closed: unknown[] = []
  for (const { app, calls } of sides) {
    const state = { isClosed: false }
    const closing = app.close().finally(() => (state.isClosed = true))
    while (!state.isClosed) await net.advance(10).then(() => new Promise((resolve) => setImmediate(resolve)))
    closed.push([await closing, calls, app.server.listening])
  }
  return [...steps, { operation: 'close', ours: closed[0], original: closed[1] }]
}

export const parities: Parity[] = Object.entries({ 4: fastify4, 5: fastify5 }).map(([major, create]) => ({
  name: `fastify ${major} with the plugin against an application without it`,
  needsRedis: false,
  differences: [
    'The plugin adds /livez and /readyz, and close() waits for running handlers and for the node to leave.',
  ],
  run: (seed) => run(create as never, seed),
}))
