// Uses each feature that needs an optional peer, through `import` and `require`, and prints the errors.
import { mkdtempSync } from 'node:fs'
import { createRequire } from 'node:module'

const require = createRequire(import.meta.url)
const print = ({ code, message }) => console.log(code, message)

for (const load of [(name) => import(name), async (name) => require(name)]) {
  const { createNode } = await load('hearsay')
  const { store } = await load('hearsay/plugins')
  const node = await createNode({ name: 'a', bind: '127.0.0.1:0', plugins: [store()] })
  await node.store('settings', { durable: mkdtempSync('data-') }).catch(print)
  await node.close()
  await load('hearsay/yjs').then(({ YjsDocument }) => YjsDocument.kind, print)
  await load('hearsay/opentelemetry').then(({ openTelemetry }) => openTelemetry().name, print)
  await load('hearsay/prom-client').then(({ prometheus }) => prometheus().name, print)
  await load('hearsay/socket.io').then(({ createAdapter }) => createAdapter.name, print)
  await createNode({ name: 'b', bind: '127.0.0.1:0', join: 'mdns:consumer' }).then((other) => other.close(), print)
}
console.log('done')
