import type { Env, PeerId } from '../../core/env.ts'
import type { MembershipEvent } from '../../core/ports.ts'
import type { DetectionEvent } from './detection-events.ts'
import { type Members, NO_ROW, type Row } from './members.ts'
import { type Alive, SWIM_TAGS, type Versions } from './messages.ts'
import type { SwimOptions } from './options.ts'
import type { TransportHealth } from './transport-health.ts'

/** The rules for unproven members: members that have not yet answered a ping. See `admission.ts`. */
export interface AdmissionRules {
  /**
   * The number of live members that this node is ignoring because they have not yet answered a challenge. Updated once
   * per period.
   */
  readonly excluded: number
  /** Returns whether a member must be ignored because it has not yet answered a challenge ping. */
  isExcluded(row: Row): boolean
  /**
   * Returns whether the member in an alive message can be added immediately. If not, the member must first answer a
   * ping. Call this method only for members that are not already live.
   */
  admits(from: PeerId, alive: Alive): boolean
  /**
   * Records that a member has answered at an address. Returns `false` if another live member has already proven
   * ownership of that address.
   */
  prove(node: string, peer: PeerId): boolean
  onProbeEnd(row: Row): void
  /** Returns the unproven member to probe next, or `undefined` if this probe should follow the normal order. */
  nextTarget(): Row | undefined
}

/** The delay of verdicts on a node that may be cut off. See `isolation.ts`. */
export interface IsolationRules {
  readonly isCutOff: boolean
  onTraffic(from: PeerId): void
  delaysVerdict(row: Row): boolean
}

/** The probe order that hearsay nodes share. See `probe-schedule.ts`. */
export interface Schedule {
  readonly isShared: boolean
  beginPeriod(): number
  target(): Row | undefined
}

/**
 * The state shared by the components of the SWIM layer. It is a class, because an object literal would cause more cache
 * misses in large simulations.
 */
export class SwimContext {
  // Hot fields come first, for cache locality.
  readonly env: Env
  readonly options: SwimOptions
  readonly table: Members
  /** This node's name. */
  readonly node: string
  /** This node's own row. */
  selfRow: Row = NO_ROW
  /** Whether this node is leaving. */
  leaving = false
  /** The rules for unproven members. Undefined if admission control is off. */
  admission: AdmissionRules | undefined
  /** The probe order shared with other hearsay nodes. Undefined if this node always uses memberlist's probe order. */
  schedule: Schedule | undefined
  /** Undefined if this node cannot tell on which machines the members run. */
  isolation: IsolationRules | undefined
  /** Increases when a member joins, disappears or changes its metadata. */
  revision = 0
  /** The time at which the most recent ack arrived, even if that ack was late. */
  lastAckAt = 0
  readonly awareness: Awareness
  readonly counters: SwimCounters = new SwimCounters()
  readonly transports: TransportHealth
  /** An optional listener for the details of failure detection. */
  onDetection: ((event: DetectionEvent) => void) | undefined
  /** The node's random source, as a function for the sampling helpers. */
  readonly random = (): number => this.env.random()
  readonly versions: Versions
  readonly wallClock: () => number
  readonly metaSize: (meta: Uint8Array) => number
  readonly formerIncarnation: ((alive: Alive) => number | undefined) | undefined
  readonly areRecordsSigned?: boolean | undefined

  constructor(
    init: Pick<
      SwimContext,
      | 'env'
      | 'options'
      | 'table'
      | 'node'
      | 'transports'
      | 'versions'
      | 'wallClock'
      | 'metaSize'
      | 'formerIncarnation'
      | 'areRecordsSigned'
    >,
  ) {
    this.env = init.env
    this.options = init.options
    this.table = init.table
    this.node = init.node
    this.awareness = new Awareness(init.options.awarenessMaxMultiplier)
    this.transports = init.transports
    this.versions = init.versions
    this.wallClock = init.wallClock
    this.metaSize = init.metaSize
    this.formerIncarnation = init.formerIncarnation
    this.areRecordsSigned = init.areRecordsSigned
  }

  /** The cluster size, as used to scale timeouts and retransmissions. */
  get size(): number {
    return Math.max(1, this.table.size - (this.admission?.excluded ?? 0))
  }

  /** The number of live members. Members ignored by admission control are not counted. */
  get live(): number {
    return Math.max(1, this.table.live - (this.admission?.excluded ?? 0))
  }

  /**
   * How long a member may pause without being declared dead, in milliseconds. The value is 0 unless all members are
   * hearsay nodes.
   */
  get toleranceMs(): number {
    return this.schedule?.isShared === true ? this.options.pauseToleranceMs : 0
  }

  /**
   * Whether other members vote before a suspect is declared dead. A vote needs at least four members in the cluster.
   */
  get hasObservers(): boolean {
    return this.toleranceMs > 0 && this.size >= 4
  }

  get tolerancePeriods(): number {
    return this.toleranceMs / this.options.probeIntervalMs
  }

  isExcluded(row: Row): boolean {
    return this.admission?.isExcluded(row) === true
  }

  /** Returns up to `count` random members that match the predicate. Skips this node and excluded members. */
  sample(count: number, predicate: (row: Row) => boolean): Row[] {
    return this.table.sample(
      count,
      this.random,
      (row) => row !== this.selfRow && predicate(row) && !this.isExcluded(row),
    )
  }
}

/** Counters for metrics. */
export class SwimCounters {
  probes = 0
  failedProbes = 0
  /** The number of datagram pings that got no direct ack. A missed ping is counted only when the next probe starts. */
  missedPings = 0
  suspicions = 0
  refutations = 0
  pushPulls = 0
  /** The number of received pings that were meant for a node with another name. */
  misdirectedPings = 0
}

/** Builds this node's alive message. */
export function aliveSelf({ table, env, node, versions, selfRow }: SwimContext): Alive {
  const incarnation = table.incarnation(selfRow)
  const meta = table.meta(selfRow)
  return { tag: SWIM_TAGS.alive, incarnation, node, peer: env.self, meta, versions }
}

/** Emits a membership event to the layers above. */
export function emit(context: SwimContext, event: MembershipEvent): void {
  const { type } = event
  if (type === 'member-joined' || type === 'member-updated' || type === 'member-gone') context.revision++
  context.env.emit(event)
}

/** Adjusts the health score and emits an event if it changes. */
export function adjustHealth(context: SwimContext, delta: number): void {
  if (!context.options.localHealth || !context.awareness.apply(delta)) return
  emit(context, { type: 'health', score: context.awareness.score })
}

/** The timer kinds of the SWIM layer. */
export const TIMER = {
  probeTick: 0,
  probeTimeout: 1,
  probeEnd: 2,
  relayTimeout: 3,
  gossip: 4,
  pushPull: 5,
  suspicion: 6,
  leave: 7,
  relayNack: 8,
  probeLate: 9,
  finalCheck: 10,
  reclaim: 11,
  poll: 12,
  recheck: 13,
  rollCall: 14,
  afterPause: 15,
} as const

/**
 * Lifeguard's local health multiplier (Dadgar, Phillips and Currey, "Lifeguard: Local Health Awareness for More
 * Accurate Failure Detection", 2018, section IV-A). If acks fail to arrive, the local node itself is probably
 * unhealthy, so it lengthens its timeouts.
 */
export class Awareness {
  readonly #limit: number
  #score = 0

  /** @param limit - The exclusive upper bound of the score. */
  constructor(limit: number) {
    this.#limit = limit
  }

  /** The health score. 0 is healthy. */
  get score(): number {
    return this.#score
  }

  /** Adds `delta` to the score, and clamps the result. Returns whether the score changed. */
  apply(delta: number): boolean {
    const before = this.#score
    this.#score = Math.min(this.#limit - 1, Math.max(0, before + delta))
    return this.#score !== before
  }

  /** Multiplies a duration by `score + 1`. */
  scale(ms: number): number {
    return ms * (this.#score + 1)
  }
}
