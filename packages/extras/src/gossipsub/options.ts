import type { Member } from 'hearsay'
import { checkAtMost, checkNames, checkTypes, resolveNumericOptions } from 'hearsay-common'
import { GOSSIPSUB_DEFAULTS, type GossipSubModes, type GossipSubOptions, gossipSubOptions } from './protocol/options.ts'
import { PUBSUB_WIRE_LIMITS } from './protocol/protocol.ts'
import {
  type PeerScoreOptions,
  peerScoreOptions,
  type TopicScoreOptions,
  topicScoreOptions,
} from './protocol/score-options.ts'

/**
 * Options for `gossipsub()`. The defaults are the specification's, except that `refreshTicks` is 60. `maxMessageBytes`
 * can be at most 2 MiB, and should be the same on all members.
 */
export interface GossipsubPluginOptions
  extends Partial<GossipSubOptions>,
    Partial<Pick<GossipSubModes, 'floodPublish' | 'lazyMesh'>> {
  /** How long an asynchronous validator may take before the message is ignored, in milliseconds. Default: 5000. */
  readonly validationTimeoutMs?: number
  /** The score thresholds, and the score parameters that apply across topics. */
  readonly score?: Partial<PeerScoreOptions>
  /**
   * Score parameters by topic name. They override the defaults, which differ from libp2p's in three ways: a quiet mesh
   * peer is not penalized (`meshDeliveriesWeight` and `meshFailureWeight` are 0), time in the mesh earns at most 1
   * point, and rejected messages count more and for longer (`invalidWeight` is -10 and `invalidDecay` is 0.99).
   */
  readonly topicScores?: Readonly<Record<string, Partial<TopicScoreOptions>>>
  /**
   * Returns the application's own score for a member, which is multiplied by `score.applicationWeight`. It is called
   * about once a second per member. An exception counts as 0 and emits an `ERR_CALLBACK` warning.
   */
  readonly memberScore?: (member: Member) => number
}

/** The validated options. */
export interface GossipsubSettings {
  readonly layer: {
    readonly options: GossipSubOptions
    readonly modes: GossipSubModes
    readonly scores: PeerScoreOptions
  }
  readonly validationTimeoutMs: number
  readonly topicScoreOf: (topic: string) => TopicScoreOptions
}

/** libp2p's defaults assume a topic with dozens of messages per second, and would prune the mesh of a quieter one. */
const TOPIC_SCORE: Partial<TopicScoreOptions> = {
  timeInMeshWeight: 1 / 1800,
  timeInMeshQuantumMs: 1000,
  meshDeliveriesWeight: 0,
  meshFailureWeight: 0,
  invalidWeight: -10,
  invalidDecay: 0.99,
}

/** @throws {OptionError} If an option is invalid. */
export function gossipsubSettings(options: GossipsubPluginOptions): GossipsubSettings {
  const names = ['floodPublish', 'lazyMesh', 'validationTimeoutMs', 'score', 'topicScores', 'memberScore']
  checkNames('gossipsub', options, [...Object.keys(GOSSIPSUB_DEFAULTS), ...names])
  const { floodPublish = true, lazyMesh = false, validationTimeoutMs = 5000, ...rest } = options
  const { score, topicScores = {}, memberScore, refreshTicks = 60, ...overrides } = rest
  checkTypes('gossipsub', 'boolean', { floodPublish, lazyMesh })
  checkTypes('gossipsub', 'object', { score, topicScores })
  checkTypes('gossipsub.topicScores', 'object', topicScores)
  checkTypes('gossipsub', 'function', { memberScore })
  const timeout = { validationTimeoutMs }
  resolveNumericOptions('gossipsub', timeout, { validationTimeoutMs: { min: 1, max: 60_000 } }, timeout)
  const checked = gossipSubOptions({ ...overrides, refreshTicks })
  checkAtMost('gossipsub', checked, PUBSUB_WIRE_LIMITS)
  const fallback = topicScoreOptions(TOPIC_SCORE)
  const byTopic = new Map(
    Object.entries(topicScores).map(([topic, own]) => [topic, topicScoreOptions({ ...TOPIC_SCORE, ...own })]),
  )
  const modes = { floodPublish, lazyMesh, countHops: true, emitSelf: true }
  return {
    layer: { options: checked, modes, scores: peerScoreOptions(score) },
    validationTimeoutMs,
    topicScoreOf: (topic) => byTopic.get(topic) ?? fallback,
  }
}
