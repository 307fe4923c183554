/** `npm run bench -- map-failover [--keys N]`: kills one of three members of a map with 200-byte values. */
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { MapCluster } from './map-cluster.ts'
import type { Result } from './member-process.ts'

const keys = Number(parseArgs({ options: { keys: { type: 'string', default: '1000000' } } }).values.keys)
const load = { type: 'set', prefix: 'session:', keys, bytes: 200, count: keys, inFlight: 64 } as const

await using cluster = await MapCluster.hearsay()
await cluster.run(load)
await cluster.memory()
await Promise.all(cluster.members.map((member) => member.request({ type: 'watch' })))
const [victim, a, b] = cluster.members
const killedAt = performance.now()
const elapsed = (): string => `${(performance.now() - killedAt).toFixed(0)} ms`
await victim.kill()
await a.request({ ...load, count: 100, inFlight: 100 })
console.log(`operations resume after ${elapsed()}`)
const statuses = (): Promise<Result[]> => Promise.all([a, b].map((member) => member.request({ type: 'status' })))
while ((await statuses()).some(({ copies = 0 }) => copies < keys)) await sleep(500)
console.log(`the copies are restored after ${elapsed()}`)
const blockedMs = Math.max(...(await statuses()).map((status) => status.blockedMs ?? 0))
console.log(`the longest block of an event loop is ${blockedMs.toFixed(0)} ms`)
