/** Cuts a part of a cluster off for 3 to 25 seconds, while its members read sessions and add items to carts. */
import { type HearsayError, randomInt } from 'hearsay-common'
import type { HearsayNode } from '../../../packages/hearsay/src/index.ts'
import { type ShardedMap, shardedMap, singleton } from '../../../packages/hearsay/src/plugins.ts'
import { MemoryDisk, virtualNetwork } from '../../../packages/hearsay/src/testing/index.ts'
import type { RunOutcome } from '../../support/seed.ts'
import { pick, randomStream, SECOND } from '../whole-node/plan.ts'

const FAULTS = ['switch', 'member', 'host', 'two blocked workers'] as const
const USERS = Array.from({ length: 60 }, (_, i) => `user-${i}`)
/** Among three or more machines, an outage of the switch must last longer than this to start a second singleton. */
const SINGLETON_MS = 20 * SECOND
/** The errors of a member that lacks a quorum, or a current copy. */
const REFUSALS = ['ERR_EMPTY_RING', 'ERR_MEMBER_LOST', 'ERR_UNAVAILABLE']

/** The result of a run. */
export interface Outcome extends RunOutcome {
  readonly operations: number
  /** 1 if the run has checked that a singleton runs once. */
  readonly singletons: number
}

interface Worker {
  readonly host: number
  readonly node: HearsayNode
  readonly map: ShardedMap
}

/** Runs one seed. A virtual node has an address of its own, so a zone and a shared disk stand for its machine. */
export async function runOutage(seed: number): Promise<Outcome> {
  const random = randomStream(seed, 'outage')
  const fault = FAULTS[seed % FAULTS.length] as (typeof FAULTS)[number]
  const requireQuorum = seed % 5 === 0
  const size = 3 + randomInt(random, 10)
  const hosts = fault === 'two blocked workers' ? pick([1, 1, 2], random) : pick([2, 3, 3, size], random)
  const hasDisks = randomInt(random, 2) === 0
  const outageMs = pick([10 * SECOND, SINGLETON_MS, 25 * SECOND, 3 * SECOND + randomInt(random, 22 * SECOND)], random)
  const latency = pick([0.2, 2], random)
  const net = virtualNetwork({ seed, latency, jitterMs: latency, plugins: [shardedMap(), singleton()] })
  const disks = Array.from({ length: hosts }, () => new MemoryDisk())
  const problems: string[] = []
  const workers: Worker[] = []
  let jobs = 0
  for (let i = 0; i < size; i++) {
    const host = i % hosts
    const node = await net.createNode({
      name: `n${i}`,
      join: ['n0', 'n1'],
      ...(hosts < size && { zone: `host-${host}` }),
      ...(hasDisks && { dataDir: '/data', disk: disks[host] }),
    })
    const map = node
      .shardedMap('shop', { requireQuorum })
      .on('loss', () => problems.push(`${node.name} has reported a loss`))
    node.singleton(
      'job',
      ({ signal }) => new Promise<void>((resolve) => (jobs++, signal.addEventListener('abort', () => resolve()))),
      { requireQuorum },
    )
    workers.push({ host, node, map })
  }
  const { map: first } = workers[0] as Worker
  await net.settle(Promise.all(workers.map(({ map }) => map.ready())))
  await net.settle(Promise.all(USERS.flatMap((user) => [first.set(user, user), first.set(`cart:${user}`, [0])])))
  await net.advance(5 * SECOND + randomInt(random, SECOND))

  let operations = 0
  const load = new AbortController()
  const added = new Map(USERS.map((user) => [user, [0]]))
  const unlessRefused = (error: HearsayError): void => {
    if (!requireQuorum || !REFUSALS.includes(error.code)) throw error
  }
  const add = async (item: number, user: string, { node, map }: Worker): Promise<void> => {
    const [session, cart] = await Promise.all([map.get(user), map.getEntry(`cart:${user}`)])
    if (session === undefined || cart === undefined) throw new Error(`${node.name} has read a key of ${user} as absent`)
    if (await map.set(`cart:${user}`, [...(cart.value as number[]), item], { if: cart.version }))
      added.get(user)?.push(item)
  }
  /** Each user stays with one worker, so only one side changes a cart. */
  const shop = async (user: string, worker: Worker): Promise<void> => {
    for (let item = 1; !load.signal.aborted; item++, operations++) {
      await net.sleep(randomInt(random, 4 * SECOND))
      await add(item, user, worker).catch(unlessRefused)
    }
  }
  const count = async ({ node, map }: Worker): Promise<void> => {
    await net.sleep(2 * SECOND + randomInt(random, outageMs))
    if ((await map.size()) !== 2 * USERS.length) throw new Error(`${node.name} has not counted all keys`)
  }
  const traffic = [
    ...USERS.map((user, i) => shop(user, workers[i % size] as Worker)),
    ...workers.map((worker) => count(worker).catch(unlessRefused)),
  ]
  const ended = Promise.all(traffic.map((work) => work.catch((error: unknown) => problems.push(String(error)))))
  await net.advance(2 * SECOND)

  const jobsBefore = jobs
  const on = (host: number): HearsayNode[] => workers.filter((one) => one.host === host).map(({ node }) => node)
  const cut = (side: readonly HearsayNode[]): unknown =>
    net.partition(
      side,
      net.nodes.filter((node) => !side.includes(node)),
    )
  if (fault === 'member') cut([pick(workers, random).node])
  else if (fault === 'host') cut(on(randomInt(random, hosts)))
  else if (fault === 'switch') for (const host of disks.keys()) cut(on(host))
  else for (const node of on(0).slice(0, 2)) net.block(node, outageMs)
  await net.advance(outageMs)
  net.heal()
  await net.advance(15 * SECOND)
  load.abort()
  await net.settle(ended)

  const singletons = Number(!requireQuorum && fault === 'switch' && hosts >= 3 && outageMs <= SINGLETON_MS)
  if (singletons > 0 && jobs !== jobsBefore) problems.push(`the singleton has started ${jobs - jobsBefore} more times`)
  for (const [user, items] of added) {
    const cart = (await net.settle(pick(workers, random).map.get(`cart:${user}`))) as number[] | undefined
    if (!items.every((item) => cart?.includes(item)))
      problems.push(`${user} has added ${items.join()}, but has ${cart?.join()}`)
  }
  const setup = `${size} members on ${hosts} hosts, ${hasDisks ? 'with' : 'without'} disks, ${fault} for ${outageMs} ms, requireQuorum: ${requireQuorum}`
  const failure = problems[0] && `${setup}: ${problems[0]}`
  return { nodes: size, faults: 1, traceHash: net.traceHash, failure, operations, singletons }
}
