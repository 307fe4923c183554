import {
  checkOptions,
  checkValue,
  choices,
  DELAY,
  DURATION,
  integers,
  invalidOption,
  MAX_DELAY_MS,
  numbers,
  type Overrides,
  type Rules,
  typesOf,
  withDefaults,
} from 'hearsay-common'

/**
 * Options for SWIM membership and failure detection. The defaults in {@link PROFILES} follow memberlist's
 * `DefaultLANConfig`, `DefaultWANConfig` and `DefaultLocalConfig`, so that a node's timing matches the cluster it
 * joins. Options that memberlist lacks are marked as extensions.
 */
export interface SwimOptions {
  /**
   * A hearsay extension: how long a member may pause without being declared dead, in milliseconds. If a member is
   * silent for longer, a few other members vote on whether it is dead. The tolerance does not grow with the cluster
   * size. It is ignored unless all members are hearsay nodes. Set it to 0 to use only the suspicion timeouts, as
   * memberlist does. Default: `suspicionMult` × `probeIntervalMs`.
   */
  readonly pauseToleranceMs: number
  /** The interval between probes, in milliseconds (the protocol period in SWIM, section 4). */
  readonly probeIntervalMs: number
  /**
   * How long to wait for a direct ack before probing indirectly, in milliseconds. Set it to about the 99th percentile
   * round-trip time.
   */
  readonly probeTimeoutMs: number
  /** The number of members that are asked to send an indirect probe (SWIM's k). */
  readonly indirectChecks: number
  /**
   * Scales how many times a broadcast is transmitted. The count is `retransmitMult` × ceil(log10(n + 1)), which is λ
   * log n in SWIM, section 4.1. With fewer than ten members, the count is higher than this formula gives.
   */
  readonly retransmitMult: number
  /** The minimum suspicion timeout is `suspicionMult` × log10(n) × the probe interval (Lifeguard's α). */
  readonly suspicionMult: number
  /** The maximum suspicion timeout, as a multiple of the minimum (Lifeguard's β). */
  readonly suspicionMaxTimeoutMult: number
  /**
   * The interval between full state exchanges with a random member, in milliseconds. The interval grows in clusters of
   * more than 32 members. 0 disables the exchanges.
   */
  readonly pushPullIntervalMs: number
  /** The interval between gossip rounds, in milliseconds. Rounds run only while broadcasts are queued. */
  readonly gossipIntervalMs: number
  /** The number of members that this node gossips to in each round. */
  readonly gossipNodes: number
  /**
   * How long a member still receives gossip after it is declared dead, in milliseconds. The gossip lets a member refute
   * a false report of its death. After this time, SWIM drops the member.
   */
  readonly gossipToTheDeadMs: number
  /** The exclusive upper bound on the local health score. This option equals S + 1 in the Lifeguard paper. */
  readonly awarenessMaxMultiplier: number
  /**
   * How long a member must be dead before another address may take its name, in milliseconds. With 0 (memberlist's
   * default), only a graceful leave frees the name. Default: 1, because a rescheduled container often returns at a new
   * address.
   */
  readonly deadNodeReclaimMs: number
  /** The timeout for an exchange over a stream, in milliseconds. */
  readonly streamTimeoutMs: number
  /** Enables Lifeguard's local health: a node that misses acks probes more slowly and waits longer for acks. */
  readonly localHealth: boolean
  /**
   * Lifeguard's dynamic suspicion: the timeout shrinks as other members confirm the suspicion. If disabled, the minimum
   * timeout always applies, as in plain SWIM.
   */
  readonly dynamicSuspicion: boolean
  /** Enables Lifeguard's buddy system: a probe of a suspected member also tells the member that it is suspected. */
  readonly buddySystem: boolean
  /**
   * Whether to use Lifeguard's nacks. With a nack, a helper reports that it could not reach the target of an indirect
   * probe.
   */
  readonly nacks: boolean
  /** Whether an unanswered probe is retried over TCP. */
  readonly streamPing: boolean
  /**
   * Whether new updates trigger an extra gossip round immediately (a hearsay extension). The extra rounds are at least
   * a tenth of the gossip interval apart.
   */
  readonly eagerGossip: boolean
  /**
   * Whether some members probe a suspect out of turn, so that the suspicion is confirmed sooner (a hearsay extension).
   * The more confirmations are missing, the more members probe.
   */
  readonly probeSuspectsFirst: boolean
  /**
   * An extension that speeds up the detection of an exited process. If several members repeatedly get "connection
   * refused" from a suspect, the suspect has only one probe timeout to refute the suspicion. A node with a sharded map
   * also declares a member dead as soon as an idle connection to it closes, unless the member answers.
   */
  readonly refusalEvidence: boolean
  /**
   * An extension that speeds up probes. Indirect probes start after 40% of the probe timeout instead of the full
   * timeout. A probe also ends early once every member that was asked to probe indirectly has reported that the target
   * did not answer (a nack).
   */
  readonly earlyIndirectProbes: boolean
  /**
   * Whether to notify suspects directly, which is an extension to SWIM. A suspect is notified when the suspicion
   * starts, and again before it is declared dead. The suspect also sends its refutation directly, instead of relying on
   * gossip.
   */
  readonly notifySuspects: boolean
  /**
   * An extension that detects mass failures. When most members stop answering, this node pings all members at once.
   * Members that do not answer this ping are declared dead.
   */
  readonly rollCall: boolean
  /**
   * An extension that computes each member's probe timeout from its measured round trips (RFC 6298). Indirect probes of
   * nearby members then start sooner, and distant members are not suspected just because they are slow. The timeout is
   * at most the probe interval. Off in all profiles.
   */
  readonly adaptiveTimeouts: boolean
}

/** The name of a memberlist timing profile. */
export type ProfileName = 'lan' | 'wan' | 'local'

const LAN: SwimOptions = {
  pauseToleranceMs: 4000,
  probeIntervalMs: 1000,
  probeTimeoutMs: 500,
  indirectChecks: 3,
  retransmitMult: 4,
  suspicionMult: 4,
  suspicionMaxTimeoutMult: 6,
  pushPullIntervalMs: 30_000,
  gossipIntervalMs: 200,
  gossipNodes: 3,
  gossipToTheDeadMs: 30_000,
  awarenessMaxMultiplier: 8,
  deadNodeReclaimMs: 1,
  streamTimeoutMs: 10_000,
  localHealth: true,
  dynamicSuspicion: true,
  buddySystem: true,
  nacks: true,
  streamPing: true,
  eagerGossip: true,
  probeSuspectsFirst: true,
  refusalEvidence: true,
  earlyIndirectProbes: true,
  notifySuspects: true,
  rollCall: true,
  adaptiveTimeouts: false,
}

/** The default SWIM options for each type of network. */
export const PROFILES: Readonly<Record<ProfileName, SwimOptions>> = {
  lan: LAN,
  wan: {
    ...LAN,
    pauseToleranceMs: 30_000,
    probeIntervalMs: 5000,
    probeTimeoutMs: 3000,
    suspicionMult: 6,
    pushPullIntervalMs: 60_000,
    gossipIntervalMs: 500,
    gossipNodes: 4,
    gossipToTheDeadMs: 60_000,
    streamTimeoutMs: 30_000,
  },
  local: {
    ...LAN,
    pauseToleranceMs: 3000,
    probeTimeoutMs: 200,
    indirectChecks: 1,
    retransmitMult: 2,
    suspicionMult: 3,
    pushPullIntervalMs: 15_000,
    gossipIntervalMs: 100,
    gossipToTheDeadMs: 15_000,
    streamTimeoutMs: 1000,
  },
}

/**
 * Option overrides that disable all Lifeguard and hearsay extensions. The result is the original SWIM (Das, Gupta and
 * Motivala, DSN 2002).
 *
 * @example
 * const node = await createNode({ swim: PLAIN_SWIM })
 */
export const PLAIN_SWIM: Partial<SwimOptions> = {
  pauseToleranceMs: 0,
  localHealth: false,
  dynamicSuspicion: false,
  buddySystem: false,
  nacks: false,
  streamPing: false,
  eagerGossip: false,
  probeSuspectsFirst: false,
  refusalEvidence: false,
  earlyIndirectProbes: false,
  notifySuspects: false,
  rollCall: false,
}

/**
 * Applies overrides to a profile and validates the result.
 * @throws {HearsayError} `ERR_BAD_OPTION` naming the first invalid or unknown option.
 */
export function swimOptions(profile: ProfileName = 'lan', overrides: Overrides<SwimOptions> = {}): SwimOptions {
  const base = PROFILES[checkValue('swim.profile', profile, choices(...Object.keys(PROFILES)))]
  const options = withDefaults(base, checkOptions(overrides, RULES, 'swim'))
  const { probeTimeoutMs, probeIntervalMs, suspicionMult } = options
  const pauseToleranceMs = overrides.pauseToleranceMs ?? Math.min(suspicionMult * probeIntervalMs, MAX_DELAY_MS)
  if (pauseToleranceMs > 0 && pauseToleranceMs < probeIntervalMs)
    throw invalidOption('pauseToleranceMs', pauseToleranceMs, `at least swim.probeIntervalMs (${probeIntervalMs} ms)`)
  if (probeTimeoutMs <= probeIntervalMs) return { ...options, pauseToleranceMs }
  throw invalidOption('swim.probeTimeoutMs', probeTimeoutMs, `at most probeIntervalMs (${probeIntervalMs})`)
}

const MULTIPLIER = numbers(1, MAX_DELAY_MS)
const RULES: Rules<SwimOptions> = {
  ...typesOf(LAN),
  pauseToleranceMs: DELAY,
  probeIntervalMs: DURATION,
  probeTimeoutMs: DURATION,
  indirectChecks: integers(0, MAX_DELAY_MS),
  retransmitMult: integers(1, MAX_DELAY_MS),
  suspicionMult: MULTIPLIER,
  suspicionMaxTimeoutMult: MULTIPLIER,
  pushPullIntervalMs: DELAY,
  gossipIntervalMs: DURATION,
  gossipNodes: integers(0, MAX_DELAY_MS),
  gossipToTheDeadMs: DELAY,
  awarenessMaxMultiplier: integers(1, MAX_DELAY_MS),
  deadNodeReclaimMs: DELAY,
  streamTimeoutMs: DURATION,
}
