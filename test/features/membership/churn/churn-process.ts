import { setImmediate } from 'node:timers/promises'
import { getHeapCodeStatistics } from 'node:v8'
import type { HearsayNode, Member } from '../../../../packages/hearsay/src/index.ts'
import { type VirtualNetwork, virtualNetwork } from '../../../../packages/hearsay/src/testing/index.ts'
import { heapInUse } from '../../../support/heap.ts'
import { respondToParent } from '../../../support/run-in-child.ts'
import { announcer } from './announcer.ts'

/** The size of a run. */
export interface ChurnPlan {
  readonly names: number
  /** The number of whole nodes in each wave of 2,000 names. The others are announced. */
  readonly realPerWave: number
  /** The number of names after which every table should have reached its bound. */
  readonly warmUpNames: number
}

/** The measurements of a run. Heap sizes are in bytes, after garbage collection and without compiled code. */
export interface ChurnResult {
  readonly virtualMs: number
  readonly realNodes: number
  /** The number of names that a long-lived node saw joining, leaving and failing. */
  readonly seen: Readonly<Record<'join' | 'leave' | 'fail', number>>
  /** The messages of short-lived nodes that a long-lived subscriber received. */
  readonly messages: number
  readonly warmHeap: number
  readonly finalHeap: number
  /** The final heap, before the planted leak was released. */
  readonly leakyHeap: number
  /** The longest gossip queue of a long-lived node during the churn. It has drained by the time the heap is measured. */
  readonly maxQueued: number
  /** The largest member list of a long-lived node at the end. */
  readonly listed: number
  /** Whether all long-lived nodes and a last newcomer list exactly each other as alive, and have a majority. */
  readonly isHealthy: boolean
}

const WAVE_NAMES = 2000
const ANNOUNCED_PER_SECOND = 2000
const NAMES_PER_PACKET = 8
/** Lets SWIM forget the announced members, which would otherwise make every join slow to simulate. */
const WAVE_PAUSE_MS = 35_000
const TOPIC = 'jobs'
/** With a small table of instances, which the run overflows many times. */
const PARTITION = { expected: 2, maxMembers: 32 }
/**
 * During the warm-up, one in this many whole nodes gets a new machine. Later nodes reuse machines, because the virtual
 * network keeps about 10 KiB for each machine, which would count as growth of the long-lived nodes.
 */
const NEW_MACHINE_EVERY = 10

async function run(plan: ChurnPlan, progress: (text: string) => void): Promise<ChurnResult> {
  const net = virtualNetwork({ seed: 1 })
  // Announced members answer no ping, so the defense against invented members ignores many. Only `equipped` keeps it.
  const plain = await net.createNode({ name: 'plain', admission: false })
  const join = plain.address
  const equipped = await net.createNode({ name: 'equipped', join, partition: PARTITION, snapshot: 'snapshot' })
  const source = await net.createNode({
    name: 'source',
    admission: false,
    join,
    partition: PARTITION,
    plugins: [announcer(['plain', 'equipped', 'source'])],
  })
  const longLived = [plain, equipped, source]
  const seen = { join: 0, leave: 0, fail: 0 }
  let messages = 0
  for (const type of ['join', 'leave', 'fail'] as const) plain.on(type, () => seen[type]++)
  plain.topic(TOPIC).on('message', () => messages++)
  equipped.topic(TOPIC).on('message', () => {})
  await net.advance(15_000)

  const jobs = new Jobs(net, join)
  const leaked: Member[] = []
  let warmHeap = 0
  let maxQueued = 0
  for (let names = 0; names < plan.names; ) {
    for (let i = plan.realPerWave; i < WAVE_NAMES; i += NAMES_PER_PACKET) {
      source.announce(Array.from({ length: Math.min(NAMES_PER_PACKET, WAVE_NAMES - i) }, () => ++names))
      await net.advance((1000 * NAMES_PER_PACKET) / ANNOUNCED_PER_SECOND)
    }
    maxQueued = Math.max(maxQueued, ...longLived.map((node) => node.stats().queuedBroadcasts))
    await net.advance(WAVE_PAUSE_MS)
    forgetCrashedHalf(source)
    for (let i = 0; i < plan.realPerWave; i++) {
      await jobs.start(`job-${++names}`, names <= plan.warmUpNames)
      await net.advance(500)
    }
    if (names % 10_000 === 0) {
      const leak = leaked.length > 0 ? ', including the planted leak' : ''
      progress(`${names} names, ${(heapInUse() / 2 ** 20).toFixed(1)} MiB${leak}`)
    }
    if (names !== plan.warmUpNames) continue
    warmHeap = await settledHeap(net, jobs)
    plain.on('join', (member) => leaked.push(member))
  }
  const leakyHeap = await settledHeap(net, jobs)
  leaked.length = 0
  const finalHeap = await collectedHeap()
  const listed = Math.max(...longLived.map((node) => node.members().length))

  forgetCrashedHalf(source)
  const newcomer = await net.createNode({ name: 'newcomer', join, partition: PARTITION })
  await net.advance(30_000)
  const isHealthy = [...longLived, newcomer].every(
    (node) =>
      node.members().filter(({ status }) => status === 'alive').length === longLived.length + 1 &&
      (node.partition === undefined ||
        (node.partition.view.quorumStatus === 'majority' && node.partition.view.members === 3)),
  )
  return {
    virtualMs: net.now,
    realNodes: jobs.started,
    seen,
    messages,
    warmHeap,
    finalHeap,
    leakyHeap,
    maxQueued,
    listed,
    isHealthy,
  }
}

/** Two jobs that crash together can be half of the voters. The guide to partitions then asks for an operator. */
function forgetCrashedHalf({ partition }: HearsayNode): void {
  if (partition?.view.quorumStatus === 'minority' && partition.view.missing.length > 0) partition.forgetMissing()
}

/** Whole nodes that join, subscribe, publish one message, and then leave or crash. */
class Jobs {
  started = 0
  readonly #net: VirtualNetwork
  readonly #join: string
  /** Recently stopped nodes, whose addresses are reused. */
  readonly #stopped: HearsayNode[] = []

  constructor(net: VirtualNetwork, join: string) {
    this.#net = net
    this.#join = join
  }

  async start(name: string, isWarmUp: boolean): Promise<void> {
    const net = this.#net
    const number = this.started++
    const crashes = number % 3 === 0
    const options = { name, join: this.#join, partition: PARTITION }
    const previous = this.#stopped.shift()
    const node =
      previous === undefined || (isWarmUp && number % NEW_MACHINE_EVERY === 0)
        ? await net.createNode(options)
        : await net.replace(previous, { ...options, keepAddress: true })
    void (async () => {
      await node.ready()
      const topic = node.topic(TOPIC).on('message', () => {})
      await net.sleep(500)
      await topic.publish(name)
      await net.sleep(500)
      if (crashes) net.crash(node)
      else await node.leave()
      this.#stopped.push(node)
    })()
  }

  /** Lets go of the stopped nodes, whose number and size vary, so that only the long-lived ones are measured. */
  releaseStopped(): void {
    this.#stopped.length = 0
  }
}

/** Measures the heap once Serf's intents about the last members have expired, after five minutes. Reaping takes a day. */
async function settledHeap(net: VirtualNetwork, jobs: Jobs): Promise<number> {
  await net.advance(360_000)
  jobs.releaseStopped()
  return collectedHeap()
}

async function collectedHeap(): Promise<number> {
  heapInUse()
  await setImmediate() // array buffers are released asynchronously
  const bytes = heapInUse()
  const code = getHeapCodeStatistics() // grows as more functions are optimized
  return bytes - code.code_and_metadata_size - code.bytecode_and_metadata_size
}

await respondToParent(run)
