import { type NumberRange, OptionError, resolveNumericOptions } from 'hearsay-common'

/**
 * Options for GossipSub. Defaults follow the specification (libp2p/specs, pubsub/gossipsub v1.0 to v1.2) unless another
 * source is named. Those marked "hearsay" have no counterpart there.
 */
export interface GossipSubOptions {
  /** Target mesh size. Default: 6. */
  readonly d: number
  /** A smaller mesh is grown to `d`. Default: 4 (go-libp2p-pubsub uses 5). */
  readonly dLow: number
  /** A larger mesh is pruned to `d`. Default: 12. */
  readonly dHigh: number
  /** Number of best-scoring peers kept when pruning. Default: 4. */
  readonly dScore: number
  /** Minimum number of outbound peers in a mesh. Default: 2. */
  readonly dOut: number
  /** Minimum number of peers outside the mesh that receive gossip. Default: 6. */
  readonly dLazy: number
  /** Fraction of the peers outside the mesh that receive gossip. Default: 0.25. */
  readonly gossipFactor: number
  /** Heartbeat interval, in milliseconds. Default: 1000. */
  readonly heartbeatMs: number
  /** Number of heartbeats for which messages are cached. Default: 5. */
  readonly historyLength: number
  /** Number of heartbeats for which messages are announced. Default: 3. */
  readonly historyGossip: number
  /** How many times a peer may request the same message. Default: 3. */
  readonly retransmissions: number
  /**
   * How long fanout peers are kept after the last publish to an unsubscribed topic, in milliseconds. Default: 60000.
   */
  readonly fanoutTtlMs: number
  /** Minimum time for which message ids are kept for deduplication, in milliseconds. Default: 120000. */
  readonly seenTtlMs: number
  /** Backoff after a prune, in milliseconds. Default: 60000. */
  readonly pruneBackoffMs: number
  /** Backoff after unsubscribing, in milliseconds. Default: 10000. */
  readonly unsubscribeBackoffMs: number
  /** A graft within this many milliseconds of a prune is penalized twice. Default: 10000 (go-libp2p-pubsub). */
  readonly graftFloodMs: number
  /** Maximum peers offered in, and accepted from, one prune. Default: 16. */
  readonly prunePeers: number
  /** Heartbeats between opportunistic grafts. Default: 60. */
  readonly opportunisticTicks: number
  /** Peers added by each opportunistic graft. Default: 2. */
  readonly opportunisticPeers: number
  /** Maximum IHAVE messages accepted from one peer per heartbeat. Default: 10. */
  readonly maxIHaves: number
  /** Maximum ids requested from one peer per heartbeat, and per announcement. Default: 5000. */
  readonly maxIHaveIds: number
  /**
   * How long a peer has to deliver a requested message before it counts as a broken promise, in milliseconds. Default:
   * 3000.
   */
  readonly followUpMs: number
  /** Messages with at least this many bytes of data trigger IDONTWANT. Default: 1024 (go-libp2p-pubsub). */
  readonly dontWantBytes: number
  /** Maximum IDONTWANT ids accepted from one peer per heartbeat. Default: 512 (js-libp2p). */
  readonly maxDontWants: number
  /** Number of heartbeats for which an IDONTWANT is honored. Default: 3 (go-libp2p-pubsub). */
  readonly dontWantTicks: number
  /** Maximum data size of a message, in bytes. Default: 1 MiB (go-libp2p-pubsub). */
  readonly maxMessageBytes: number
  /** Maximum length of a topic name, in characters. Default: 256 (hearsay). */
  readonly maxTopicLength: number
  /** Maximum subscriptions per peer. Default: 1024 (hearsay). */
  readonly maxTopicsPerPeer: number
  /** Maximum message ids kept for deduplication. Default: 200000 (hearsay). */
  readonly maxSeenIds: number
  /** Maximum size of the message cache, in bytes. Default: 64 MiB (hearsay). */
  readonly maxCachedBytes: number
  /**
   * How long a message waits for a first subscriber, in milliseconds. Default: 60000 (hearsay; a mesh forms in
   * seconds).
   */
  readonly queueTtlMs: number
  /** Maximum total size of the messages waiting for a subscriber, in bytes. Default: 4 MiB (hearsay). */
  readonly maxQueuedBytes: number
  /** Maximum messages awaiting asynchronous validation. Default: 4096 (hearsay). */
  readonly maxPendingValidations: number
  /**
   * Heartbeats after which subscriptions and grafts are re-sent to each peer. Default: 0 (never), because libp2p's
   * connections are reliable. Use 10 over datagrams.
   */
  readonly refreshTicks: number
  /** With `lazyMesh`: how long announcements are batched, in milliseconds. Default: 50, as in Plumtree. */
  readonly announceDelayMs: number
  /**
   * With `lazyMesh`: how long to wait before requesting an announced message, in milliseconds. Default: 300, as in
   * Plumtree.
   */
  readonly requestDelayMs: number
  /**
   * With `lazyMesh`: how long to wait before trying the next announcer, in milliseconds. Default: 150, as in Plumtree.
   */
  readonly requestRetryMs: number
  /** With `lazyMesh`: the number of trees per topic. Default: 1024 (hearsay), so that few publishers share one. */
  readonly trees: number
}

/** The default {@link GossipSubOptions}. */
export const GOSSIPSUB_DEFAULTS: GossipSubOptions = {
  d: 6,
  dLow: 4,
  dHigh: 12,
  dScore: 4,
  dOut: 2,
  dLazy: 6,
  gossipFactor: 0.25,
  heartbeatMs: 1000,
  historyLength: 5,
  historyGossip: 3,
  retransmissions: 3,
  fanoutTtlMs: 60_000,
  seenTtlMs: 120_000,
  pruneBackoffMs: 60_000,
  unsubscribeBackoffMs: 10_000,
  graftFloodMs: 10_000,
  prunePeers: 16,
  opportunisticTicks: 60,
  opportunisticPeers: 2,
  maxIHaves: 10,
  maxIHaveIds: 5000,
  followUpMs: 3000,
  dontWantBytes: 1024,
  maxDontWants: 512,
  dontWantTicks: 3,
  maxMessageBytes: 1024 * 1024,
  maxTopicLength: 256,
  maxTopicsPerPeer: 1024,
  maxSeenIds: 200_000,
  maxCachedBytes: 64 * 1024 * 1024,
  queueTtlMs: 60_000,
  maxQueuedBytes: 4 * 1024 * 1024,
  maxPendingValidations: 4096,
  refreshTicks: 0,
  announceDelayMs: 50,
  requestDelayMs: 300,
  requestRetryMs: 150,
  trees: 1024,
}

const MS: NumberRange = { min: 0, max: 2_147_483_647 }
const POSITIVE_MS: NumberRange = { ...MS, min: 1 }
const COUNT: NumberRange = { min: 0, max: 0x40000000, integer: true }
const POSITIVE_COUNT: NumberRange = { ...COUNT, min: 1 }
const LIMITS: { readonly [K in keyof GossipSubOptions]: NumberRange } = {
  d: POSITIVE_COUNT,
  dLow: POSITIVE_COUNT,
  dHigh: POSITIVE_COUNT,
  dScore: COUNT,
  dOut: COUNT,
  dLazy: COUNT,
  gossipFactor: { min: 0, max: 1 },
  heartbeatMs: POSITIVE_MS,
  historyLength: POSITIVE_COUNT,
  historyGossip: POSITIVE_COUNT,
  retransmissions: COUNT,
  fanoutTtlMs: MS,
  seenTtlMs: POSITIVE_MS,
  pruneBackoffMs: MS,
  unsubscribeBackoffMs: MS,
  graftFloodMs: MS,
  prunePeers: COUNT,
  opportunisticTicks: POSITIVE_COUNT,
  opportunisticPeers: COUNT,
  maxIHaves: COUNT,
  maxIHaveIds: COUNT,
  followUpMs: POSITIVE_MS,
  dontWantBytes: COUNT,
  maxDontWants: COUNT,
  dontWantTicks: POSITIVE_COUNT,
  maxMessageBytes: POSITIVE_COUNT,
  maxTopicLength: POSITIVE_COUNT,
  maxTopicsPerPeer: POSITIVE_COUNT,
  maxSeenIds: { ...POSITIVE_COUNT, min: 2 },
  maxCachedBytes: COUNT,
  queueTtlMs: MS,
  maxQueuedBytes: COUNT,
  maxPendingValidations: COUNT,
  refreshTicks: COUNT,
  announceDelayMs: MS,
  requestDelayMs: POSITIVE_MS,
  requestRetryMs: POSITIVE_MS,
  trees: { min: 1, max: 65_536, integer: true },
}

/**
 * Merges overrides with the defaults and validates the result.
 *
 * @throws {OptionError} For the first invalid or unknown option.
 */
export function gossipSubOptions(overrides: Partial<GossipSubOptions> = {}): GossipSubOptions {
  const options = resolveNumericOptions('gossipsub', GOSSIPSUB_DEFAULTS, LIMITS, overrides)
  const { d, dLow, dHigh, dScore, dOut, historyGossip, historyLength } = options
  if (dLow > d) throw new OptionError('gossipsub', 'dLow', dLow, `at most d, which is ${d}`)
  if (dHigh < d) throw new OptionError('gossipsub', 'dHigh', dHigh, `at least d, which is ${d}`)
  if (dScore > d) throw new OptionError('gossipsub', 'dScore', dScore, `at most d, which is ${d}`)
  if (dOut > 0 && (dOut >= dLow || dOut > d / 2)) {
    throw new OptionError('gossipsub', 'dOut', dOut, `less than dLow, which is ${dLow}, and at most half of d`)
  }
  if (historyGossip > historyLength) {
    throw new OptionError(
      'gossipsub',
      'historyGossip',
      historyGossip,
      `at most historyLength, which is ${historyLength}`,
    )
  }
  return options
}

/** GossipSub's feature switches. */
export interface GossipSubModes {
  /** Whether local messages go to all peers of the topic rather than only the mesh (v1.1). Default: `true`. */
  readonly floodPublish: boolean
  /** Whether mesh links that deliver duplicates switch to announcements; see `README.md`. Default: `false`. */
  readonly lazyMesh: boolean
  /** Whether messages carry a hop count, which libp2p does not have. Default: `false`. */
  readonly countHops: boolean
  /** Whether local messages on subscribed topics are also delivered locally. Default: `false`. */
  readonly emitSelf: boolean
}

/** The default {@link GossipSubModes}. */
export const GOSSIPSUB_MODES: GossipSubModes = {
  floodPublish: true,
  lazyMesh: false,
  countHops: false,
  emitSelf: false,
}
