// Runs an agent, and changes the address of its machine. It prints why the agent has stopped.
import { execSync } from 'node:child_process'
import { createAgent } from '../../../packages/agent/src/index.ts'
import { createNode } from '../../../packages/hearsay/src/index.ts'

const options = { bind: '0.0.0.0:7946', advertise: '10.9.0.2', key: new Uint8Array(32) }
const agent = await createAgent({ ...options, http: false })
const peer = await createNode({ bind: '10.8.0.2:7000', key: options.key, join: agent.node.address })
await peer.ready()
execSync('ip address del 10.9.0.2/32 dev lo && ip address add 10.9.0.33 dev lo')
await agent.closed
process.stdout.write(`${agent.failure?.message}\n`)
await peer.close()
