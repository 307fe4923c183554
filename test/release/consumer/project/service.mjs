// An encrypted cluster with a durable store and a ring, of which one member gets SIGTERM during an HTTP request.
import assert from 'node:assert/strict'
import { AsyncLocalStorage } from 'node:async_hooks'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync } from 'node:fs'
import { createServer } from 'node:http'
import process from 'node:process'
import { setTimeout as sleep } from 'node:timers/promises'
import { createNode, createProbes, handleShutdown, optionsFromEnv } from 'hearsay'
import { ring, store } from 'hearsay/plugins'

const environment = { HEARSAY_BIND: '127.0.0.1:0', HEARSAY_KEY: randomBytes(32).toString('base64') }
const options = { ...optionsFromEnv(environment), plugins: [ring(), store()] }
const a = await createNode({ ...options, name: 'a' })
const b = await createNode({ ...options, name: 'b', join: a.address })
await b.ready()

const tenant = new AsyncLocalStorage()
tenant.run('registrar', () => a.handle('tenant', (payload) => `${tenant.getStore()} ${payload.length}`))
const answer = await tenant.run('caller', () => b.request('a', 'tenant', randomBytes(500_000)))
assert.equal(new TextDecoder().decode(answer), 'registrar 500000')

const stores = await Promise.all(
  [a, b].map((node) => node.store('flags', { durable: mkdtempSync('data-'), codec: 'text' })),
)
await Promise.all(stores.map((flags) => flags.ready()))
await stores[0].set('beta', 'on', { replicas: 2 })
assert.equal(stores[1].get('beta').value, 'on')

const states = [new Map(), new Map()]
const rings = [a, b].map((node, i) =>
  node.ring('counts', { state: states[i], handle: (key) => void states[i].set(key, 1) }),
)
await Promise.all(rings.map((counts) => counts.ready()))
for (let i = 0; i < 20; i++) await rings[0].request(`key-${i}`)

const probes = createProbes(b)
const server = createServer((request, response) =>
  probes(request, response, async () => {
    process.kill(process.pid, 'SIGTERM')
    while (server.listening) await sleep(10)
    response.end(`${probes.ready().status} ${b.isClosed}`)
  }),
)
let running
handleShutdown(b, {
  server,
  async afterLeave() {
    assert.deepEqual([await running, states[0].size, b.isClosed], ['503 false', 20, true])
    console.log('ok')
  },
})
await once(server.listen(0, '127.0.0.1'), 'listening')
const get = async (path) => (await fetch(`http://127.0.0.1:${server.address().port}${path}`)).text()
assert.equal(await get('/readyz'), 'ok\n')
running = get('/slow')
