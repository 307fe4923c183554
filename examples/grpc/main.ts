// A client finds two gRPC servers by their tags. One of them shuts down, and no call fails.
import { promisify } from 'node:util'
import * as grpc from '@grpc/grpc-js'
import { createNode } from 'hearsay'
import { grpcResolver } from 'hearsay/grpc'

const toBytes = (text: string): Buffer => Buffer.from(text)

/** Stands in for a service that is generated from a .proto file. */
const who = {
  path: '/example.Orders/Who',
  requestStream: false,
  responseStream: false,
  requestSerialize: toBytes,
  requestDeserialize: String,
  responseSerialize: toBytes,
  responseDeserialize: String,
}

/** Returns a function that shuts the server down. */
async function startServer(name: string, join: string): Promise<() => Promise<void>> {
  const server = new grpc.Server()
  server.addService({ who }, { who: (_call: unknown, reply: grpc.sendUnaryData<string>) => reply(null, name) })
  const port = await promisify(server.bindAsync.bind(server))('127.0.0.1:0', grpc.ServerCredentials.createInsecure())
  const member = await createNode({ name, join, bind: '127.0.0.1:0', tags: { 'grpc.orders': String(port) } })
  await member.ready()
  return async () => {
    await promisify(server.tryShutdown.bind(server))() // first, so that running calls can still use the node
    await member.leave()
  }
}

const node = await createNode({ name: 'client', bind: '127.0.0.1:0', plugins: [grpcResolver(grpc)] })
const stopA = await startServer('a', node.address)
const stopB = await startServer('b', node.address)

const client = new grpc.Client('hearsay:///orders', grpc.credentials.createInsecure())
const call = promisify((done: grpc.requestCallback<string>) => {
  client.makeUnaryRequest(who.path, toBytes, String, 'who?', new grpc.Metadata({ waitForReady: true }), done)
})

const seen = new Set<string>()
while (seen.size < 2) seen.add(String(await call()))
console.log(`calls reach ${[...seen].sort().join(' and ')}`)

const stopping = stopA().then(() => 'stopped')
while ((await Promise.race([stopping, call()])) !== 'stopped');
console.log(`after a has left, calls reach ${await call()} and ${await call()}`)

client.close()
await Promise.all([stopB(), node.close()])
