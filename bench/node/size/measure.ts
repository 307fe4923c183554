import type { HearsayNode } from 'hearsay'
import { virtualNetwork } from 'hearsay/testing'
import { pushPullIntervalMs, swimOptions } from 'hearsay/unstable'
import { heapInUse } from '../../../test/support/heap.ts'
import type { Feature } from './features.ts'

/** The cost of a feature in a cluster of one size. Traffic is what is sent, without IP, UDP and TCP headers. */
export interface Cost {
  /** The memory of the whole simulation, per node. */
  readonly memoryBytes: number
  /** The connections of the idle nodes. */
  readonly meanConnections: number
  readonly maxConnections: number
  /** The connections of a node that has just joined. */
  readonly joinConnections: number
  readonly idleBytesPerSecond: number
  /** The mean of what a member sends because of one join. */
  readonly joinBytes: number
  /** The mean of what a member sends while all are replaced in turn, which is what all send for one replacement. */
  readonly deployBytes: number
}

const CONNECT_MS = 500
const SETTLE_MS = 10_000
/** Unused connections close within this time. */
const CLOSE_MS = 70_000
/** The time over which traffic is counted. */
const WINDOW_MS = 10_000

/** Forms a virtual cluster, leaves it idle, adds a member, and then replaces one. */
export async function measure(feature: Feature, size: number): Promise<Cost> {
  const heapBefore = heapInUse()
  const net = virtualNetwork()
  // Periodic push-pulls are too rare for a short window, so they are off. One exchange is measured instead.
  const options = { ...feature.options(size), key: new Uint8Array(32), swim: { pushPullIntervalMs: 0 } }
  const nodes: HearsayNode[] = await net.createCluster(size, options)
  const at = (position: number): HearsayNode => nodes.at(position) as HearsayNode
  await net.advance(CONNECT_MS) // or the bytes of all members' first connections would count as those of one push-pull
  const { streamBytes } = net.counters
  await net.settle(at(1).join(at(0).address))
  const pushPullBytes = net.counters.streamBytes - streamBytes
  const pushPullMs = pushPullIntervalMs(swimOptions().pushPullIntervalMs, size)

  const bytesDuring = async (action: () => Promise<unknown>): Promise<number> => {
    const { bytes } = net.counters
    const endsAt = net.now + WINDOW_MS
    await net.settle(action(), WINDOW_MS)
    await net.advance(endsAt - net.now)
    return net.counters.bytes - bytes
  }
  const join = async (): Promise<void> => {
    const node = await net.createNode({ ...options, join: at(0).address })
    await Promise.all([node.ready(), feature.use(node, nodes.push(node) - 1)])
  }
  const countConnections = (): number[] => nodes.map((node) => node.stats().connections)

  await net.settle(Promise.resolve(feature.use(at(0), 0)))
  await net.settle(Promise.all(nodes.slice(1).map(async (node, i) => feature.use(node, i + 1))))
  await net.advance(SETTLE_MS)
  if (countConnections().some((count) => count > 0)) await net.advance(CLOSE_MS - SETTLE_MS)
  const idleBytes = await bytesDuring(async () => {})
  const connections = countConnections()
  const memoryBytes = (heapInUse() - heapBefore) / size
  const joinBytes = ((await bytesDuring(join)) - idleBytes) / size
  const joinConnections = at(-1).stats().connections
  const deployBytes = (await bytesDuring(() => at(5).leave().then(join))) - idleBytes
  return {
    memoryBytes,
    meanConnections: connections.reduce((sum, count) => sum + count) / size,
    maxConnections: Math.max(...connections),
    joinConnections,
    idleBytesPerSecond: 1000 * (idleBytes / size / WINDOW_MS + pushPullBytes / pushPullMs),
    joinBytes,
    deployBytes,
  }
}
