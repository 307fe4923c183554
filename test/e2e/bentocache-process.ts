// A bentocache with a shared L2 in a folder. It runs the cache operations that its parent sends.
import { subscribe } from 'node:diagnostics_channel'
import { BentoCache, bentostore } from 'bentocache'
import { fileDriver } from 'bentocache/drivers/file'
import { memoryDriver } from 'bentocache/drivers/memory'
import { createNode } from 'hearsay'
import { withHearsayBus } from 'hearsay/bentocache'

/** A call of a cache method, in a namespace such as `a/b`. */
export type Command = readonly [namespace: string, method: string, options?: object]

const [name = '', directory = '', ...join] = process.argv.slice(2)
const node = await createNode({ name, join, bind: '127.0.0.1:0' })
const layers = bentostore()
  .useL1Layer(memoryDriver())
  .useL2Layer(fileDriver({ directory, pruneInterval: false }))
const bento = new BentoCache({ default: 'main', stores: { main: withHearsayBus(node, layers) } })
let layer = 'miss'
subscribe('tracing:bentocache.cache.operation:asyncEnd', (message) => {
  const { operation, tier = 'miss' } = message as { operation: string; tier?: string }
  if (operation === 'get') layer = tier
})
bento.on('bus:message:received', ({ message }) => void (message.keys[0] === 'marker' && process.send?.('marker')))

process.on('message', ([path, method, options]: Command) => {
  const names = path.split('/').filter(Boolean)
  const cache = names.reduce((parent, each) => parent.namespace(each), bento.use())
  void cache[method as 'get'](options as never).then((value) => process.send?.({ value, layer }))
})
process.send?.(node.address)
