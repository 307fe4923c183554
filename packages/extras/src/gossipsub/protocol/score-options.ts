import { DELAY, DURATION, integers, numbers, resolveOptions } from 'hearsay-common'

/**
 * Score parameters for one topic (libp2p/specs, gossipsub v1.1, "Peer scoring"). Decays are factors applied every
 * `decayMs`. The defaults are those of js-libp2p.
 */
export interface TopicScoreOptions {
  /** The weight of the whole topic. Default: 0.5. */
  readonly topicWeight: number
  /** P1: time in the mesh, counted in quanta up to a cap. Defaults: 1, 1 ms and 3600. */
  readonly timeInMeshWeight: number
  readonly timeInMeshQuantumMs: number
  readonly timeInMeshCap: number
  /** P2: messages that the peer delivered first. Defaults: 1, 0.5 and 2000. */
  readonly firstDeliveriesWeight: number
  readonly firstDeliveriesDecay: number
  readonly firstDeliveriesCap: number
  /**
   * P3: the squared deficit of mesh deliveries below the threshold, applied once the peer has been in the mesh for the
   * activation time. Duplicates within the window count as deliveries. Defaults: -1, 0.5, 100, 20, 10 ms and 5 s.
   */
  readonly meshDeliveriesWeight: number
  readonly meshDeliveriesDecay: number
  readonly meshDeliveriesCap: number
  readonly meshDeliveriesThreshold: number
  readonly meshDeliveriesWindowMs: number
  readonly meshDeliveriesActivationMs: number
  /** P3b: the squared deficit at the time the peer left the mesh. Defaults: -1 and 0.5. */
  readonly meshFailureWeight: number
  readonly meshFailureDecay: number
  /** P4: the squared number of invalid messages. Defaults: -1 and 0.3. */
  readonly invalidWeight: number
  readonly invalidDecay: number
}

/** Score parameters that apply across topics, and the score thresholds. The defaults are those of js-libp2p. */
export interface PeerScoreOptions {
  /** The cap on the sum of topic scores, or 0 for no cap. Default: 10. */
  readonly topicScoreCap: number
  /** P5: the weight of the application-specific score. Default: 10. */
  readonly applicationWeight: number
  /** P6: the squared number of peers at one address beyond the threshold. Defaults: -5 and 10. */
  readonly colocationWeight: number
  readonly colocationThreshold: number
  /** P7: the squared behavior penalty beyond the threshold. Defaults: -10, 0 and 0.2. */
  readonly behaviorWeight: number
  readonly behaviorThreshold: number
  readonly behaviorDecay: number
  /** The decay interval, in milliseconds. Default: 1000. */
  readonly decayMs: number
  /** Counters below this value are reset to zero. Default: 0.1. */
  readonly decayToZero: number
  /** How long a departed peer's negative score is retained, in milliseconds. Default: one hour. */
  readonly retainMs: number
  /** Maximum number of retained scores. Default: 10000 (not from js-libp2p). */
  readonly maxRetained: number
  /** Below this score, no gossip is exchanged with a peer. Default: -10. */
  readonly gossipThreshold: number
  /** Below this score, local messages are not published to a peer. Default: -50. */
  readonly publishThreshold: number
  /** Below this score, all RPCs from a peer are ignored. Default: -80. */
  readonly graylistThreshold: number
  /** Minimum score for accepting peer exchange from a peer. Default: 10. */
  readonly peerExchangeThreshold: number
  /** A mesh whose median score is below this grafts better peers. Default: 20. */
  readonly opportunisticThreshold: number
}

const REWARD = numbers(0, 1e9)
const PENALTY = numbers(-1e9, 0)
const DECAY = numbers(0, 1)

/**
 * Merges overrides with the default topic score options and validates the result.
 *
 * @throws {HearsayError} `ERR_BAD_OPTION` for the first invalid or unknown option.
 */
export function topicScoreOptions(overrides: Partial<TopicScoreOptions> = {}): TopicScoreOptions {
  return resolveOptions<TopicScoreOptions>('gossipsub.topicScore', overrides, {
    topicWeight: [0.5, REWARD],
    timeInMeshWeight: [1, REWARD],
    timeInMeshQuantumMs: [1, DURATION],
    timeInMeshCap: [3600, REWARD],
    firstDeliveriesWeight: [1, REWARD],
    firstDeliveriesDecay: [0.5, DECAY],
    firstDeliveriesCap: [2000, REWARD],
    meshDeliveriesWeight: [-1, PENALTY],
    meshDeliveriesDecay: [0.5, DECAY],
    meshDeliveriesCap: [100, REWARD],
    meshDeliveriesThreshold: [20, REWARD],
    meshDeliveriesWindowMs: [10, DELAY],
    meshDeliveriesActivationMs: [5000, DURATION],
    meshFailureWeight: [-1, PENALTY],
    meshFailureDecay: [0.5, DECAY],
    invalidWeight: [-1, PENALTY],
    invalidDecay: [0.3, DECAY],
  })
}

/**
 * Merges overrides with the default peer score options and validates the result.
 *
 * @throws {HearsayError} `ERR_BAD_OPTION` for the first invalid or unknown option.
 */
export function peerScoreOptions(overrides: Partial<PeerScoreOptions> = {}): PeerScoreOptions {
  return resolveOptions<PeerScoreOptions>('gossipsub.score', overrides, {
    topicScoreCap: [10, REWARD],
    applicationWeight: [10, REWARD],
    colocationWeight: [-5, PENALTY],
    colocationThreshold: [10, numbers(1, 1e9)],
    behaviorWeight: [-10, PENALTY],
    behaviorThreshold: [0, REWARD],
    behaviorDecay: [0.2, DECAY],
    decayMs: [1000, DURATION],
    decayToZero: [0.1, DECAY],
    retainMs: [3_600_000, DELAY],
    maxRetained: [10_000, integers(0, 1e7)],
    gossipThreshold: [-10, PENALTY],
    publishThreshold: [-50, PENALTY],
    graylistThreshold: [-80, PENALTY],
    peerExchangeThreshold: [10, REWARD],
    opportunisticThreshold: [20, REWARD],
  })
}
