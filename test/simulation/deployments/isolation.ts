/** Runs the application of the migration guide on up to three servers, of which one falls sick. */
import { randomInt } from 'hearsay-common'
import { RateLimitStore } from '../../../packages/hearsay/src/adapters/express-rate-limit/index.ts'
import { SessionStore } from '../../../packages/hearsay/src/adapters/express-session/index.ts'
import type { HearsayNode } from '../../../packages/hearsay/src/index.ts'
import { type ShardedMap, shardedMap } from '../../../packages/hearsay/src/plugins.ts'
import { MemoryDisk, virtualNetwork } from '../../../packages/hearsay/src/testing/index.ts'
import { slowStorage } from '../../features/sharded-map/disks.ts'
import { statsOf } from '../../features/sharded-map/scale-downs.ts'
import type { RunOutcome } from '../../support/seed.ts'
import { pick, randomStream, SECOND } from '../whole-node/plan.ts'

/**
 * How long the slowest request on a healthy server may take, by sickness. No such request may fail. A request waits
 * for the owner of its count, as it does for the holders of a session that it changes.
 */
export const BOUNDS_MS = {
  'crash loop': 3000,
  'crash loop on the same host': 3000,
  'crash loop in containers': 20_000,
  'crash loop without a trace': 20_000,
  'full disk': 3000,
  'hung disk': 8000,
  'slow disk': 3000,
  'out of memory': 4000,
  'blocked event loop': 8000,
} as const
type Sickness = keyof typeof BOUNDS_MS

const SICK_MS = 30 * SECOND
const UNREPLICATED_MS = 100
const SLOW_FLUSH_MS = 200

/** The result of a run. */
export interface Outcome extends RunOutcome {
  readonly sickness: Sickness
  readonly requests: number
  readonly failed: number
  readonly slowestMs: number
}

interface Worker {
  readonly node: HearsayNode<[ReturnType<typeof shardedMap>]>
  readonly maps: readonly ShardedMap[]
  readonly sessions: SessionStore
  readonly limits: RateLimitStore
}

/** Runs one seed. A virtual node has an address of its own, so a zone and a shared disk stand for its server. */
export async function runSickness(seed: number): Promise<Outcome> {
  const random = randomStream(seed, 'sickness')
  const kinds = Object.keys(BOUNDS_MS) as Sickness[]
  const sickness = kinds[seed % kinds.length] as Sickness
  const servers = sickness === 'crash loop on the same host' ? 1 : pick([2, 2, 3], random)
  const sick = servers - 1
  const workersEach = pick([1, 2, 2], random)
  const latency = pick([0.2, 1], random)
  const net = virtualNetwork({ seed, latency, jitterMs: latency, plugins: [shardedMap()] })
  const disks = Array.from({ length: servers }, () => new MemoryDisk())
  const problems: string[] = []
  const details: string[] = []
  const about = (ms: number): number => 0.8 * ms + randomInt(random, 0.4 * ms + 1)
  let flushMs = 2
  let hang: Promise<void> | undefined
  let started = 0

  const start = async (server: number): Promise<Worker> => {
    const isSick = server === sick
    const storage = slowStorage(
      () => (isSick ? flushMs : 2),
      () => (isSick ? hang : undefined),
    )
    const join = servers === 1 ? [] : ['w0']
    const options = { name: `w${started++}`, join, zone: `server-${server}`, dataDir: '/data', disk: disks[server] }
    const node = await net.createNode({ ...options, plugins: [storage] })
    const maps = [node.shardedMap('sessions'), node.shardedMap('limits')] as const
    const limits = new RateLimitStore(maps[1])
    limits.init({ windowMs: 3600 * SECOND })
    node.on('warning', ({ code, message }) => /INTERNAL|INVARIANT|KEYS_LOST/.test(code) && problems.push(message))
    return { node, maps, sessions: new SessionStore(maps[0]), limits }
  }
  const ready = ({ maps }: Worker): Promise<unknown> => Promise.all(maps.map((map) => map.ready()))
  const all: Worker[] = []
  for (let i = 0; i < servers * workersEach; i++) all.push(await start(Math.floor(i / workersEach)))
  await net.settle(Promise.all(all.map(ready)))
  const healthy = all.slice(0, Math.max(1, sick) * workersEach)
  const victims = all.slice(healthy.length)

  /** Whether each session must exist. A session is missing here while a request changes it. */
  const expected = new Map<string, boolean>()
  const login = async ({ sessions }: Worker, id: string): Promise<unknown> =>
    sessions.set(id, { cookie: { originalMaxAge: 86_400_000 } }).then(() => expected.set(id, true))
  const assertSession = async ({ sessions }: Worker, id: string, isLive: boolean): Promise<void> => {
    if (((await sessions.get(id)) !== null) !== isLive) problems.push(`${id} ${isLive ? 'is lost' : 'is back'}`)
  }
  const count = pick([200, 200, 2000], random)
  await net.settle(Promise.all(Array.from({ length: count }, (_, i) => login(pick(all, random), `old-${i}`))))

  const outcome = { requests: 0, failed: 0, slowestMs: 0 }
  /** When each count was answered. A count comes twice only if its owner was lost before the backup had it. */
  const counts = new Map<string, number>()
  const hasCrashes = sickness.startsWith('crash loop') || sickness === 'out of memory'
  let blockedAt = Infinity
  const limit = async ({ limits }: Worker, client: string): Promise<void> => {
    const answer = `${client} got the count ${(await limits.increment(client)).totalHits}`
    const firstAt = counts.get(answer)
    if (firstAt !== undefined && !hasCrashes && Math.abs(firstAt - blockedAt) > UNREPLICATED_MS)
      problems.push(`${answer} twice`)
    counts.set(answer, net.now)
  }
  const serve = async (worker: Worker): Promise<unknown> => {
    await limit(worker, `client-${randomInt(random, 50)}`)
    const id = `old-${randomInt(random, count)}`
    const isLive = expected.get(id)
    if (isLive === undefined || randomInt(random, 2) === 0) return login(worker, `new-${randomInt(random, 1e9)}`)
    if (!expected.delete(id)) return undefined
    const isLogout = randomInt(random, 4) === 0
    if (isLogout) await worker.sessions.destroy(id)
    else await assertSession(worker, id, isLive)
    return expected.set(id, isLive && !isLogout)
  }
  const requests: Promise<unknown>[] = []
  const request = async (worker: Worker): Promise<void> => {
    const since = net.now
    await serve(worker).catch((error: unknown) => (outcome.failed++, problems.push(String(error))))
    outcome.requests++
    outcome.slowestMs = Math.max(outcome.slowestMs, Math.round(net.now - since))
  }
  const stopTraffic = net.setInterval(() => requests.push(request(pick(healthy, random))), 100)
  await net.advance(2 * SECOND + randomInt(random, SECOND))

  const endAt = net.now + SICK_MS
  const isSilent = sickness === 'crash loop in containers' || sickness === 'crash loop without a trace'
  const exit = ({ node }: Worker): void => {
    net.crash(node)
    if (sickness === 'crash loop without a trace') net.drop('tcp', [node]) // not even its connections close
    if (!isSilent) return
    for (const protocol of ['udp', 'tcp'] as const) net.drop(protocol, undefined, [node])
  }
  /** The old release leaves or is killed while the new one is already crashing. */
  const crashLoop = async (): Promise<unknown> => {
    const loops = 1 + randomInt(random, 4)
    const lifeMs = pick([isSilent ? 100 : 20, 200, 200, 'ready'] as const, random)
    const isKilled = randomInt(random, 2) === 0
    details.push(`${loops} workers that live until ${lifeMs}`)
    const loop = async (): Promise<void> => {
      for (await net.sleep(randomInt(random, SECOND)); net.now < endAt; await net.sleep(about(SECOND))) {
        const worker = await start(sick)
        if (lifeMs === 'ready') await ready(worker).catch(() => {})
        await net.sleep(about(lifeMs === 'ready' ? 100 : lifeMs))
        exit(worker)
      }
    }
    const stop = async (worker: Worker): Promise<unknown> => {
      await net.sleep(randomInt(random, 5 * SECOND))
      return isKilled ? exit(worker) : worker.node.leave()
    }
    return Promise.all([...Array.from({ length: loops }, loop), ...victims.splice(0).map(stop)])
  }
  /** Replaces each worker of the sick server, and one of a healthy server. */
  const deploy = async (): Promise<void> => {
    for (const [workers, server] of [[victims, sick] as const, [healthy, 0] as const]) {
      for (const old of workers.slice(server === sick ? 0 : 1, workersEach)) {
        const next = await start(server)
        await ready(next)
        workers[workers.indexOf(old)] = next
        await net.sleep(500) // the running requests end
        const { unconfirmed } = await old.node.leave()
        problems.push(...unconfirmed.map(({ message }) => message))
      }
    }
  }
  const sicknesses: Record<Sickness, () => Promise<unknown>> = {
    'crash loop': crashLoop,
    'crash loop on the same host': crashLoop,
    'crash loop in containers': crashLoop,
    'crash loop without a trace': crashLoop,
    async 'full disk'() {
      const repair = disks[sick]?.[pick(['fill', 'fill', 'fail'] as const, random)]()
      await net.sleep(15 * SECOND)
      await deploy()
      for (const worker of victims) await request(worker)
      await net.sleep(5 * SECOND)
      repair?.()
    },
    async 'hung disk'() {
      await (hang = net.sleep(SICK_MS))
    },
    async 'slow disk'() {
      flushMs = SLOW_FLUSH_MS / 2 // before and after the write
      await net.sleep(SICK_MS)
      flushMs = 2
    },
    /** The collector's pauses grow until the process dies, and its successor fares no better. */
    async 'out of memory'() {
      while (net.now < endAt) {
        const worker = victims.shift() as Worker
        for (const pauseMs of [100, 300, 1000, 2000]) {
          net.block(worker.node, pauseMs)
          await net.sleep(1.1 * pauseMs)
        }
        exit(worker)
        await net.sleep(SECOND)
        victims.push(await start(sick))
        await net.sleep(3 * SECOND)
      }
    },
    async 'blocked event loop'() {
      const blockMs = pick([3 * SECOND, 10 * SECOND, SICK_MS], random)
      blockedAt = net.now
      for (const { node } of victims) net.block(node, blockMs)
      await net.sleep(blockMs)
    },
  }
  const recover = async (): Promise<void> => {
    await sicknesses[sickness]()
    while (healthy.length + victims.length < all.length) victims.push(await start(sick))
    await net.sleep(20 * SECOND)
    stopTraffic()
    await Promise.all(requests)
    for (const { node } of victims)
      if (statsOf(node).weight !== 1) problems.push(`${node.name} has not taken keys again`)
    const workers = [...healthy, ...victims]
    await Promise.all([...expected].map(([id, isLive]) => assertSession(pick(workers, random), id, isLive)))
  }
  await net.settle(recover(), 300 * SECOND).catch((error: unknown) => problems.push(String(error)))
  if (outcome.slowestMs > BOUNDS_MS[sickness]) problems.push(`a request took ${outcome.slowestMs} ms`)
  const setup = [sickness, `${servers} servers of ${workersEach} workers`, `${count} sessions`, ...details].join(', ')
  const failure = problems[0] && `${setup}: ${problems[0]}`
  return { nodes: all.length, faults: 1, traceHash: net.traceHash, failure, sickness, ...outcome }
}
