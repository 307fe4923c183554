/**
 * `npm run bench -- sharded-map [speed] [scan] [large]`: three application processes with an encrypted map and one backup, beside
 * three with ioredis, a Redis primary, one replica and `WAIT 1` after each pipeline of writes. Values have 200 bytes.
 * `scan` reads 10,000 small values with `entries()`, beside `SCAN` with `MGET`. Options: `--rounds N` and `--keys N`.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { Redis } from 'ioredis'
import { PeerServer } from '../../test/support/peer-server.ts'
import { waitUntil } from '../../test/support/wait-until.ts'
import { ForkedProcess } from '../support/forked-process.ts'
import { cpuSeconds, residentMiB } from '../support/process-cost.ts'
import { prepareRedis } from '../support/redis.ts'
import { select } from '../support/select.ts'
import { summarize } from '../support/statistics.ts'
import type { Command, Result } from './member-process.ts'

type Member = ForkedProcess<Command, Result>

interface Cluster extends AsyncDisposable {
  readonly members: readonly [Member, Member, Member]
  /** The Redis servers. */
  readonly servers: readonly PeerServer[]
}

const SCRIPT = fileURLToPath(new URL('member-process.js', import.meta.url))
const OPTIONS = { rounds: { type: 'string', default: '5' }, keys: { type: 'string', default: '1000000' } } as const
/** The operations in flight per process, and the operations per process. */
const LOADS = [
  { inFlight: 64, count: 20_000, target: 1 },
  { inFlight: 1, count: 3000, target: 1.5 },
]

const { values, positionals } = parseArgs({ options: OPTIONS, allowPositionals: true })
prepareRedis()
for (const part of select([speed, scan, large], ({ name }) => name, positionals)) await part()

async function speed(): Promise<void> {
  await using ours = await start('hearsay')
  await using theirs = await start('redis')
  for (const { inFlight, count, target } of LOADS) {
    for (const type of ['set', 'get'] as const) {
      const rounds = []
      for (let round = 0; round <= Number(values.rounds); round++)
        rounds.push([await run(ours, type, count, inFlight), await run(theirs, type, count, inFlight)])
      for (const figure of inFlight === 1 ? (['CPU', 'latency'] as const) : (['CPU'] as const)) {
        const pairs = rounds.slice(1).map((round) => round.map((result) => result[figure])) // the first one warms up
        compare(`${type}, ${inFlight} in flight: ${figure}, µs`, pairs, target)
      }
    }
  }
}

async function scan(): Promise<void> {
  await using ours = await start('hearsay')
  await using theirs = await start('redis')
  for (const small of ['numbers', 'objects'] as const) {
    const ask = async (type: 'fill' | 'scan', { members: [first] }: Cluster): Promise<number> =>
      1000 * ((await first.request({ type, values: small, rounds: 20 })).medianMs ?? 0)
    for (const cluster of [ours, theirs]) await ask('fill', cluster)
    const pairs = []
    for (let round = 0; round <= Number(values.rounds); round++)
      pairs.push([await ask('scan', ours), await ask('scan', theirs)])
    compare(`reading 10,000 ${small}, µs`, pairs.slice(1), 1)
  }
}

async function large(): Promise<void> {
  const count = Math.ceil(Number(values.keys) / 3)
  const fill = async (cluster: Cluster): Promise<number> => {
    const { members, servers } = cluster
    const resident = async (): Promise<number> => {
      await Promise.all(members.map((member) => member.request({ type: 'rest' })))
      return sum((servers.length > 0 ? servers : members).map(({ pid }) => 2 ** 20 * residentMiB(pid)))
    }
    const before = await resident()
    await run(cluster, 'set', count, 64)
    return ((await resident()) - before) / (6 * count)
  }
  const redisBytes = await start('redis').then((cluster) => fill(cluster).finally(() => cluster[Symbol.asyncDispose]()))
  await using ours = await start('hearsay')
  compare(`memory per copy of ${3 * count} keys, bytes`, [[await fill(ours), redisBytes]], 2)
  const [victim, a, b] = ours.members
  const killedAt = performance.now()
  await victim.kill()
  const { maxMs = 0 } = await a.request({ type: 'set', from: 0, count: 100, inFlight: 100 })
  const statuses = (): Promise<Result[]> => Promise.all([a, b].map((member) => member.request({ type: 'status' })))
  while (sum((await statuses()).map(({ copies = 0 }) => copies)) < 6 * count) await sleep(500)
  console.log(`operations resume after ${maxMs.toFixed(0)} ms (target: 3000)`)
  console.log(`the copies are restored after ${(performance.now() - killedAt).toFixed(0)} ms (target: 30000)`)
  const blockedMs = Math.max(...(await statuses()).map((status) => status.blockedMs ?? 0))
  console.log(`the longest block of an event loop is ${blockedMs.toFixed(0)} ms (target: 50)`)
}

async function start(type: 'hearsay' | 'redis'): Promise<Cluster> {
  const servers = type === 'redis' ? await startRedis() : []
  const members = [0, 1, 2].map(() => new ForkedProcess<Command, Result>(SCRIPT)) as [Member, Member, Member]
  let address = servers[0]?.address
  for (const member of members) address = (await member.request({ type, address })).address ?? address
  const stop = async (): Promise<void> => void (await Promise.all([...members, ...servers].map((one) => one.kill())))
  return { members, servers, [Symbol.asyncDispose]: stop }
}

async function startRedis(): Promise<PeerServer[]> {
  const primary = await PeerServer.start('redis-server', ['--repl-diskless-sync-delay', '0'])
  const follow = ['--replicaof', ...primary.address.split(':'), '--repl-diskless-load', 'swapdb']
  const replica = await PeerServer.start('redis-server', follow)
  const redis = new Redis(`redis://${primary.address}`)
  await waitUntil('the replica is online', async () => (await redis.info('replication')).includes('state=online'))
  redis.disconnect()
  return [primary, replica]
}

/** Returns the CPU time of all processes per operation, and the median latency, in microseconds. */
async function run({ members, servers }: Cluster, type: 'get' | 'set', count: number, inFlight: number) {
  const cpu = (): number => 1e6 * sum([...members, ...servers].map(({ pid }) => cpuSeconds(pid)))
  const before = cpu()
  const results = await Promise.all(
    members.map((member, i) => member.request({ type, from: i * count, count, inFlight })),
  )
  return { CPU: (cpu() - before) / (3 * count), latency: 1000 * median(results.map(({ medianMs = 0 }) => medianMs)) }
}

function compare(title: string, pairs: readonly (readonly number[])[], target: number): void {
  const column = (index: number): string => median(pairs.map((pair) => pair[index] ?? 0)).toFixed(0)
  const ratio = median(pairs.map(([ours = 0, theirs = 0]) => ours / theirs))
  const verdict = `${ratio <= target ? 'meets' : 'MISSES'} the target of ${target}`
  console.log(`${title}: hearsay ${column(0)}, Redis ${column(1)}, ${ratio.toFixed(2)} ×, ${verdict}`)
}

function median(numbers: readonly number[]): number {
  return summarize(numbers).median
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0)
}
