// A node with the four optional plugins. It publishes its name through each, and prints what it receives.
import { setTimeout as sleep } from 'node:timers/promises'
import { createNode } from 'hearsay'
import { endpointState, gossipsub, relay, rumor } from 'hearsay-extras'

const [name = '', ...join] = process.argv.slice(2)
const node = await createNode({
  name,
  join,
  bind: '127.0.0.1:0',
  plugins: [rumor({ stop: 'no-end' }), gossipsub(), endpointState({ periodMs: 200 }), relay()],
})
const print = (kind: string, bytes: Uint8Array): void => console.log(`${kind} ${Buffer.from(bytes).toString()}`)
node.rumor.on('message', ({ payload }) => print('rumor', payload))
node.gossipsub
  .subscribe('names', { validate: () => 'accept' })
  .on('message', ({ payload }) => print('gossipsub', payload))
node.endpointState.on('change', ({ value }) => print('state', value))
node.relay.on('item', ({ payload }) => print('item', payload))
node.relay.on('batch', ({ items }) => print('batch', Buffer.concat(items)))
console.log(`address ${node.address}`)

while (node.gossipsub.subscribers('names').length < 2) await sleep(20)
await node.rumor.publish(name)
await node.gossipsub.publish('names', name)
node.endpointState.set('name', name)
await node.relay.publish(name)
await node.relay.publishBatch('', [name])
