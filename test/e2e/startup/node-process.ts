// Starts a node in the network namespace that startup.interop.test.ts has prepared, and prints what happens to it.
import { createSocket } from 'node:dgram'
import { createNode, type HearsayError, type NodeOptions } from '../../../packages/hearsay/src/index.ts'

const [options, seedOptions] = JSON.parse(process.argv[2] ?? '') as NodeOptions[]
const print = (line: string): void => void process.stdout.write(`${line}\n`)

createSocket('udp4').bind(53, '127.0.0.1') // a name server that never responds
const seed = await createNode({ name: 'seed', bind: '127.0.0.1:7000', insecure: true, ...seedOptions })
seed.bootstrap() // it would wait for the members that an earlier test has left at this address
try {
  const node = await createNode({ insecure: true, ...options })
  print(`advertises ${node.address}`)
  node.on('warning', ({ code, peer }) => print(`${code} ${peer}`))
  await node.ready()
  print(`ready with ${node.members().length}`)
} catch (error) {
  print((error as HearsayError).code)
}
