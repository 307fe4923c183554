/** With `fill`, it fills one of two maps with small sessions. With `serve`, it is a Fastify server that logs to its terminal. */
import { randomBytes } from 'node:crypto'
import { fastify } from 'fastify'
import { createNode } from 'hearsay'
import { fastifyHearsay } from 'hearsay/fastify'
import { shardedMap } from 'hearsay/plugins'

if (process.argv[2] === 'serve') {
  const app = fastify({ logger: true })
  await app.register(fastifyHearsay, { node: await createNode({ bind: '127.0.0.1:0', logger: app.log }) })
  await app.listen({ host: '127.0.0.1', port: 0 })
} else {
  const node = await createNode({ bind: '127.0.0.1:0', plugins: [shardedMap()] })
  const sessions = node.shardedMap('sessions')
  await node.shardedMap('limits').ready()
  const cookie = { originalMaxAge: 2_592_000_000, expires: new Date(), secure: true, httpOnly: true, path: '/' }
  const text = JSON.stringify({ cookie: { ...cookie, sameSite: 'lax' }, passport: { user: 123_456 } })
  const heapUsed = (): number => (globalThis.gc?.(), process.memoryUsage().heapUsed)
  const before = heapUsed()
  let count = 0
  while (await sessions.set(randomBytes(24).toString('base64url'), text, { ttlMs: 1e9 }).catch(() => false)) count++
  const { rings } = node.stats() as unknown as { rings: { bytes: number }[] }
  const bytes = Math.max(...rings.map((ring) => ring.bytes))
  process.stdout.write(JSON.stringify({ count, bytes, heapBytes: heapUsed() - before }))
  await node.close()
}
