import { type NumberRange, resolveNumericOptions } from 'hearsay-common'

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

/** The default {@link TopicScoreOptions}. */
export const TOPIC_SCORE_DEFAULTS: TopicScoreOptions = {
  topicWeight: 0.5,
  timeInMeshWeight: 1,
  timeInMeshQuantumMs: 1,
  timeInMeshCap: 3600,
  firstDeliveriesWeight: 1,
  firstDeliveriesDecay: 0.5,
  firstDeliveriesCap: 2000,
  meshDeliveriesWeight: -1,
  meshDeliveriesDecay: 0.5,
  meshDeliveriesCap: 100,
  meshDeliveriesThreshold: 20,
  meshDeliveriesWindowMs: 10,
  meshDeliveriesActivationMs: 5000,
  meshFailureWeight: -1,
  meshFailureDecay: 0.5,
  invalidWeight: -1,
  invalidDecay: 0.3,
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

/** The default {@link PeerScoreOptions}. */
export const PEER_SCORE_DEFAULTS: PeerScoreOptions = {
  topicScoreCap: 10,
  applicationWeight: 10,
  colocationWeight: -5,
  colocationThreshold: 10,
  behaviorWeight: -10,
  behaviorThreshold: 0,
  behaviorDecay: 0.2,
  decayMs: 1000,
  decayToZero: 0.1,
  retainMs: 3_600_000,
  maxRetained: 10_000,
  gossipThreshold: -10,
  publishThreshold: -50,
  graylistThreshold: -80,
  peerExchangeThreshold: 10,
  opportunisticThreshold: 20,
}

const REWARD: NumberRange = { min: 0, max: 1e9 }
const PENALTY: NumberRange = { min: -1e9, max: 0 }
const DECAY: NumberRange = { min: 0, max: 1 }
const MS: NumberRange = { min: 1, max: 2_147_483_647 }

const TOPIC_LIMITS: { readonly [K in keyof TopicScoreOptions]: NumberRange } = {
  topicWeight: REWARD,
  timeInMeshWeight: REWARD,
  timeInMeshQuantumMs: MS,
  timeInMeshCap: REWARD,
  firstDeliveriesWeight: REWARD,
  firstDeliveriesDecay: DECAY,
  firstDeliveriesCap: REWARD,
  meshDeliveriesWeight: PENALTY,
  meshDeliveriesDecay: DECAY,
  meshDeliveriesCap: REWARD,
  meshDeliveriesThreshold: REWARD,
  meshDeliveriesWindowMs: { ...MS, min: 0 },
  meshDeliveriesActivationMs: MS,
  meshFailureWeight: PENALTY,
  meshFailureDecay: DECAY,
  invalidWeight: PENALTY,
  invalidDecay: DECAY,
}

const PEER_LIMITS: { readonly [K in keyof PeerScoreOptions]: NumberRange } = {
  topicScoreCap: REWARD,
  applicationWeight: REWARD,
  colocationWeight: PENALTY,
  colocationThreshold: { min: 1, max: 1e9 },
  behaviorWeight: PENALTY,
  behaviorThreshold: REWARD,
  behaviorDecay: DECAY,
  decayMs: MS,
  decayToZero: DECAY,
  retainMs: { ...MS, min: 0 },
  maxRetained: { min: 0, max: 1e7, integer: true },
  gossipThreshold: PENALTY,
  publishThreshold: PENALTY,
  graylistThreshold: PENALTY,
  peerExchangeThreshold: REWARD,
  opportunisticThreshold: REWARD,
}

/**
 * Merges overrides with the default topic score options and validates the result.
 *
 * @throws {OptionError} For the first invalid or unknown option.
 */
export function topicScoreOptions(overrides: Partial<TopicScoreOptions> = {}): TopicScoreOptions {
  return resolveNumericOptions('gossipsub.topicScore', TOPIC_SCORE_DEFAULTS, TOPIC_LIMITS, overrides)
}

/**
 * Merges overrides with the default peer score options and validates the result.
 *
 * @throws {OptionError} For the first invalid or unknown option.
 */
export function peerScoreOptions(overrides: Partial<PeerScoreOptions> = {}): PeerScoreOptions {
  return resolveNumericOptions('gossipsub.score', PEER_SCORE_DEFAULTS, PEER_LIMITS, overrides)
}
