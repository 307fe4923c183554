import type { JoinResult, Member, NodeStats } from '../../../hearsay/src/node/api.ts'
import type { MemberHistory } from '../../../hearsay/src/node/diagnosis/chronicle-api.ts'
import type { SeedState } from '../../../hearsay/src/node/diagnosis/diagnosis.ts'
import type { HearsayNode } from '../../../hearsay/src/node/hearsay-node.ts'
import type { PartitionView } from '../../../hearsay/src/node/partition-api.ts'
import type { StoreInfo } from '../../../hearsay/src/node/stores/store-api.ts'
import { compareViews, type ViewComparison } from './compare-views.ts'

/** What there is to judge. */
export interface Findings {
  readonly self: string
  /** Milliseconds since 1970. */
  readonly now: number
  readonly members: readonly Member[]
  readonly stats: NodeStats
  /** Undefined if the others cannot be asked: a bare memberlist cluster. */
  readonly comparison: ViewComparison | undefined
  /** What came of an exchange over a stream with the others, by address. */
  readonly streams: JoinResult
  readonly seeds: readonly SeedState[]
  /** Undefined if the node does not watch for partitions. */
  readonly partition: PartitionView | undefined
  readonly stores: readonly StoreInfo[]
  readonly histories: readonly MemberHistory[]
}

/** So many members are tried over streams; of a larger cluster these are the first by name. */
const MAX_STREAMS = 32
const STREAM_MS = 3000

/** Asks the others, tries the ways to them, and looks the seeds up. @throws HearsayError ERR_CLOSED */
export async function gatherFindings(node: HearsayNode): Promise<Findings> {
  const members = node.members()
  const others = members.filter(({ self, status }) => !self && (status === 'alive' || status === 'suspect'))
  const addresses = others.slice(0, MAX_STREAMS).map(({ address }) => address)
  const [comparison, streams, seeds] = await Promise.all([
    node.diagnosis.canAsk ? compareViews(node) : undefined,
    node.join(addresses, { timeoutMs: STREAM_MS, replay: true }), // an exchange as any other: it passes no events over
    node.diagnosis.seeds(),
  ])
  return {
    self: node.name,
    now: node.diagnosis.now,
    members: node.members(),
    stats: node.stats(),
    comparison,
    streams,
    seeds,
    partition: node.partition?.view,
    stores: node.stores(),
    histories: node.diagnosis.remembered.map((name) => node.diagnosis.history(name)),
  }
}
