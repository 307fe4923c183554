import type { Finding, HearsayNode, JoinResult, Member, NodeStats, PartitionView, StoreInfo } from 'hearsay'
import type { MemberHistory, SeedState } from 'hearsay/unstable/admin'
import { isVisitor } from 'hearsay-common'
import type { StoreApi } from 'hearsay/plugins'
import { redactSeed } from '../config/redact.ts'
import { compareViews, type ViewComparison } from './compare-views.ts'
import { revokedMembers } from './explain-strict.ts'
import { MAX_ASKED, takeInventory } from './inventory.ts'
import { type QuorumReport, surveyQuorum } from './quorum-survey.ts'

/** The data that the doctor's checks examine. */
export interface Findings {
  readonly self: string
  /** Milliseconds since the Unix epoch. */
  readonly now: number
  /** All members except revoked ones. */
  readonly members: readonly Member[]
  /** The names of the live visitors, other than this node. */
  readonly visitors?: readonly string[]
  readonly stats: NodeStats
  /** The differences between the members' views. Undefined in the memberlist dialect, which has no queries. */
  readonly comparison: ViewComparison | undefined
  /** The results of testing TCP connectivity to the other members, by address. */
  readonly streams: JoinResult
  /** The members that do not have this node in their member lists. They probably refused to let it join. */
  readonly refusedBy: readonly string[]
  readonly seeds: readonly SeedState[]
  /** Undefined if partition detection is disabled. */
  readonly partition: PartitionView | undefined
  /** The members' views of the voters, the best informed one first. */
  readonly quorum: readonly QuorumReport[]
  readonly stores: readonly StoreInfo[]
  /** The problems reported by the node itself and by its plugins. */
  readonly reported: readonly Finding[]
  /** The fingerprints of the WAN pool's encryption keys, primary key first. Only gateways have them. */
  readonly wanKeys?: readonly string[] | undefined
  readonly histories: readonly MemberHistory[]
}

/** The maximum number of members tested over TCP. Members are chosen in name order. */
const MAX_STREAMS = 32
const STREAM_TIMEOUT_MS = 3000

/** Surveys the members, tests TCP connectivity and resolves the seeds. @throws {HearsayError} `ERR_CLOSED`. */
export async function gatherFindings(node: HearsayNode & StoreApi, wan?: HearsayNode): Promise<Findings> {
  const members = node.members()
  const others = members.filter(({ self, status }) => !self && (status === 'alive' || status === 'suspect'))
  const addresses = others.slice(0, MAX_STREAMS).map(({ address }) => address)
  const [comparison, streams, seeds] = await Promise.all([
    node.diagnosis.canAsk ? compareViews(node) : undefined,
    node.join(addresses, { timeoutMs: STREAM_TIMEOUT_MS, replay: true }), // with replay, this is an ordinary push/pull that skips no events
    node.diagnosis.seeds(),
  ])
  const [inventory, quorum] = await Promise.all([takeInventory(node), surveyQuorum(node, MAX_ASKED)])
  const speakers = node
    .protocols()
    .flatMap(({ compatible, incompatible, missing }) => [...compatible, ...incompatible, ...missing])
  const revoked = revokedMembers(node)
  return {
    self: node.name,
    now: node.diagnosis.now,
    members: inventory.members.filter(({ name, self }) => self || !revoked.has(name)),
    visitors: [...new Set(speakers.filter(isVisitor))],
    stats: node.stats(),
    comparison,
    streams,
    refusedBy: node.diagnosis.refusedBy,
    seeds: seeds.map((state) => ({ ...state, seed: redactSeed(state.seed) })),
    partition: node.partition?.view,
    quorum: quorum.reports,
    stores: node.stores(),
    reported: [
      ...inventory.findings,
      ...(isVisitor(node.name) ? [] : quorum.findings), // a visitor's inventory has all findings
      ...(wan?.findings() ?? []).map((one) => ({ ...one, message: `WAN pool: ${one.message}` })),
    ],
    wanKeys: wan?.keys.ring,
    histories: node.diagnosis.knownMembers.map((name) => node.diagnosis.history(name)),
  }
}
