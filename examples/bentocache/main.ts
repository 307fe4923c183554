// Two servers cache a user in memory. One of them changes the user, and the other drops its copy.
import { BentoCache, bentostore } from 'bentocache'
import { memoryDriver } from 'bentocache/drivers/memory'
import { createNode } from 'hearsay'
import { withHearsayBus } from 'hearsay/bentocache'

const database = new Map([['42', 'Ada']])

async function startServer(name: string, join: string[]) {
  const node = await createNode({ name, join, bind: '127.0.0.1:0' })
  const main = withHearsayBus(node, bentostore().useL1Layer(memoryDriver()))
  const bento = new BentoCache({ default: 'main', stores: { main } })
  const users = bento.namespace('users')
  const getUser = (key: string) => users.getOrSet({ key, factory: () => database.get(key), skipBusNotify: true })
  return { node, bento, users, getUser }
}

const a = await startServer('a', [])
const b = await startServer('b', [a.node.address])
console.log(`b reads ${await b.getUser('42')}`)

database.set('42', 'Grace')
console.log(`b still reads ${await b.getUser('42')}`)

const invalidated = new Promise((resolve) => b.bento.once('bus:message:received', resolve))
await a.users.delete({ key: '42' })
await invalidated
console.log(`b now reads ${await b.getUser('42')}`)

await Promise.all([a, b].map(({ bento, node }) => bento.disconnectAll().then(() => node.close())))
