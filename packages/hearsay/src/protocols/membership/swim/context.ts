import type { Env } from '../../../core/env.ts'
import type { MembershipEvent } from '../../../core/ports.ts'
import { Awareness } from './awareness.ts'
import type { DetectionEvent } from './detection-events.ts'
import { type Members, NO_ROW, type Row } from './members.ts'
import { type Alive, SWIM_TAGS, type Versions } from './messages.ts'
import type { SwimOptions } from './options.ts'
import type { TransportHealth } from './transport-health.ts'

/**
 * The state shared by the components of the SWIM layer. It is a class, as are its counters, because V8 allocates
 * long-lived object literals away from the rest of the node, which costs cache misses in large simulations.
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

  constructor(
    init: Pick<
      SwimContext,
      'env' | 'options' | 'table' | 'node' | 'transports' | 'versions' | 'wallClock' | 'metaSize' | 'formerIncarnation'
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
  }
}

/** Counters for metrics. */
export class SwimCounters {
  probes = 0
  failedProbes = 0
  /** Datagram pings without a direct ack. Each is counted when the next probe starts. */
  missedPings = 0
  suspicions = 0
  refutations = 0
  pushPulls = 0
  /** Pings that reached this address but named another node. */
  misdirectedPings = 0
}

/** Builds this node's alive message. */
export function aliveSelf({ table, env, node, versions, selfRow }: SwimContext): Alive {
  const [incarnation, meta] = [table.incarnation(selfRow), table.meta(selfRow)]
  return { tag: SWIM_TAGS.alive, incarnation, node, peer: env.self, meta, versions }
}

/** Emits a membership event to the layers above. */
export function emit(context: SwimContext, event: MembershipEvent): void {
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
} as const
