/** The service of "Migrate from Redis" on two or three machines: sessions in a map, and data directories. */
import { randomInt } from 'hearsay-common'
import type { HearsayNode } from '../../../packages/hearsay/src/index.ts'
import { type ShardedMap, shardedMap, witness } from '../../../packages/hearsay/src/plugins.ts'
import { MemoryDisk, type VirtualNetwork, virtualNetwork } from '../../../packages/hearsay/src/testing/index.ts'
import { pick, randomStream, SECOND } from '../whole-node/plan.ts'

/** The number of workers on each machine, for every layout of two to six members on two or three machines. */
export const LAYOUTS: readonly (readonly number[])[] = [1, 2, 3, 4, 5]
  .flatMap((a) => [1, 2, 3].flatMap((b) => [0, 1, 2].map((c) => [a, b, c] as const)))
  .filter(([a, b, c]) => a >= b && b >= c && a + b + c <= 6)
  .map((layout) => layout.filter(Boolean))

const KEYS = Array.from({ length: 30 }, (_, i) => `user-${i}`)

interface Worker {
  readonly machine: number
  node: HearsayNode<[ReturnType<typeof shardedMap>]>
  map: ShardedMap
}

/** A virtual node has an address of its own, so a zone and a shared disk stand for its machine. */
class Servers {
  readonly net: VirtualNetwork
  readonly workers: Worker[] = []
  readonly #disks: MemoryDisk[]
  #started = 0

  private constructor(layout: readonly number[], seed: number) {
    this.net = virtualNetwork({ seed, trace: 'off' })
    this.#disks = layout.map(() => new MemoryDisk(() => this.net.now))
  }

  static async start(layout: readonly number[], seed: number): Promise<Servers> {
    const servers = new Servers(layout, seed)
    for (const [machine, count] of layout.entries()) for (let i = 0; i < count; i++) await servers.#add(machine, seed)
    await servers.net.settle(Promise.all(servers.workers.map(({ map }) => map.ready())))
    return servers
  }

  on(machine: number): Worker[] {
    return this.workers.filter((worker) => worker.machine === machine)
  }

  /** Starts a successor for each worker, under another name, and then stops the worker. PM2 does that. */
  async deploy(): Promise<void> {
    for (const old of [...this.workers]) {
      await this.net.settle((await this.#add(old.machine, 0)).map.ready().then(() => old.node.leave()))
      this.workers.shift()
    }
  }

  async addWitness(): Promise<void> {
    const join = this.workers.map(({ node }) => node.address)
    await this.net.createNode({ name: 'witness', zone: 'witness', join, dataDir: '/data', plugins: [witness()] })
    await this.net.advance(10 * SECOND)
  }

  async restart(workers: readonly Worker[]): Promise<void> {
    for (const { node } of workers) this.net.crash(node)
    for (const worker of workers) {
      worker.node = await this.net.restart(worker.node)
      worker.map = worker.node.shardedMap('sessions')
    }
  }

  /** Adds 1 to every key on each of some workers, and returns how long that has taken. */
  async write(workers: readonly Worker[]): Promise<number> {
    const startedAt = this.net.now
    await this.net.settle(Promise.all(workers.flatMap(({ map }) => KEYS.map((key) => map.increment(key)))))
    return this.net.now - startedAt
  }

  /** @param salt - Varies the names, which decide the order of the probes. */
  async #add(machine: number, salt: number): Promise<Worker> {
    const zone = `host-${machine}`
    const node = await this.net.createNode({
      name: this.on(machine).length === 0 ? zone : `${zone}-${salt}-${this.#started++}`,
      zone,
      join: this.#disks.map((_, i) => `host-${i}`),
      disk: this.#disks[machine],
      dataDir: '/data',
      plugins: [shardedMap()],
    })
    const worker = { machine, node, map: node.shardedMap('sessions') }
    this.workers.push(worker)
    return worker
  }
}

/**
 * Silences one machine, and returns the longest wait of a write on the others, in milliseconds. To survive the loss of the
 * tie-breaker, two machines get a witness.
 */
export async function loseMachine(
  layout: readonly number[],
  victim: number,
  isAfterDeploy: boolean,
  seed: number,
): Promise<number> {
  const servers = await Servers.start(layout, seed)
  const { net } = servers
  await net.advance(randomInt(randomStream(seed, 'steps'), 6 * SECOND))
  if (isAfterDeploy) await servers.deploy()
  await servers.write(servers.workers)
  await net.advance(10 * SECOND)
  const survivors = servers.workers.filter(({ machine }) => machine !== victim)
  const [tieBreaker] = (survivors[0] as Worker).node.quorum.status().voters.filter(({ breaksTies }) => breaksTies)
  if (tieBreaker?.name.startsWith(`host-${victim}`) === true) await servers.addWitness()
  for (const { node } of servers.on(victim)) net.cutPower(node)
  return servers.write(survivors)
}

/**
 * Restarts one of two machines, first while the other is cut off or paused for less than 30 seconds, and then after it has died.
 * Returns the violated guarantees.
 */
export async function restartOneOfTwo(seed: number): Promise<string[]> {
  const random = randomStream(seed, 'steps')
  const servers = await Servers.start([1 + (seed % 3), 1 + randomInt(random, 3)], seed)
  const { net, workers } = servers
  const [own, others] = [servers.on(0), servers.on(1).map(({ node }) => node)]
  const violations: string[] = []
  const ready = (): Promise<unknown> => net.settle(Promise.all(own.map(({ map }) => map.ready())), 70 * SECOND)
  await servers.write(own)

  const faultMs = pick([29_999, randomInt(random, 30 * SECOND)], random)
  const endsAt = net.now + faultMs
  if (seed % 2 === 0)
    net.setTimeout(
      net.partition(
        own.map(({ node }) => node),
        others,
      ),
      faultMs,
    )
  else for (const node of others) net.block(node, faultMs)
  await servers.restart(own)
  await net.settle(Promise.race(own.map(({ node }) => node.ready())))
  const hasMet = own.some(({ node }) => others.some(({ name }) => node.member(name)?.status === 'alive'))
  if (net.now < endsAt || !hasMet) violations.push(`a second cluster has started in a fault of ${faultMs} ms`)
  await ready()
  await net.advance(10 * SECOND)
  await servers.write(workers)

  for (const node of others) net.cutPower(node)
  await net.advance(pick([0, 20 * SECOND], random))
  const restartedAt = net.now
  await servers.restart(own)
  await net.advance(15 * SECOND)
  // A machine that has restarted cannot know whether the other went on alone, unless it had become the only voter.
  const { quorum } = (own[0] as Worker).node
  if (quorum.status().hasQuorum && quorum.status().voters.length > 1) violations.push('one of two voters has a quorum')
  if (!quorum.status().hasQuorum) await net.settle(quorum.takeOver())
  await ready()
  if (net.now - restartedAt > 40 * SECOND) violations.push(`the survivor has needed ${net.now - restartedAt} ms`)
  const values = await net.settle(Promise.all(KEYS.map((key) => (own[0] as Worker).map.get(key))))
  if (values.some((value) => value !== own.length + workers.length)) violations.push('a write was lost')
  return violations
}
