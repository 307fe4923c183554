// A client for the check `ring`. It runs the sharding workload on a default node, and takes commands as signals.
import { createNode } from '../../../packages/hearsay/src/index.ts'
import { COMMANDS } from '../../e2e/chaos/client-plan.ts'
import { monotonicNow } from '../../e2e/chaos/history.ts'
import { ShardingClient } from './client.ts'
import type { MemberPlan } from './loopback-cluster.ts'
import { shardingPlugins } from './workload.ts'

const plan = JSON.parse(process.argv[2] ?? '') as MemberPlan
const print = (line: string): void => void process.stdout.write(`${line}\n`)

const node = await createNode({ name: plan.name, bind: plan.address, join: plan.seeds, plugins: shardingPlugins() })
node.on('warning', ({ code, message }) => print(`warning ${code} ${message}`))
node.on('fail', ({ name }) => print(`fail ${name} ${monotonicNow()}`))

const client = new ShardingClient(node, plan)
process.on(COMMANDS.snapshot, client.snapshot)
process.on(COMMANDS.finish, () => client.stop().then(() => print('finished')))
process.on(COMMANDS.leave, () => client.stop().then(() => client.workload.leave(() => node.leave())))
client.start()
await client.workload.ring.ready()
print('ready')
