import type { Env } from '../../../core/env.ts'
import type { MembershipEvent } from '../../../core/ports.ts'
import { SWIM_TAGS } from '../../../core/tags.ts'
import { Awareness } from './awareness.ts'
import type { DetectionFact } from './detection-facts.ts'
import { type Members, NO_ROW, type Row } from './members.ts'
import type { Alive, Versions } from './messages.ts'
import type { SwimOptions } from './options.ts'
import type { Planes } from './planes.ts'

/**
 * What the parts of the SWIM layer share. A class, as its counters are: V8 puts long-lived literals into memory of their
 * own, far from the rest of their node, which a large simulation pays for at each event.
 */
export class SwimContext {
  // What each message needs comes first, so that it lies close together.
  readonly env: Env
  readonly options: SwimOptions
  readonly table: Members
  /** This node's name. */
  readonly node: string
  /** This node's own row. */
  selfRow: Row = NO_ROW
  /** Whether this node has begun to leave. */
  leaving = false
  readonly awareness: Awareness
  readonly counters: SwimCounters = new SwimCounters()
  readonly planes: Planes
  /** Told why members are suspected and held for dead, if anybody wants to know. */
  onDetection: ((fact: DetectionFact) => void) | undefined
  /** Draws from the node's stream; kept as a function for the sampling helpers. */
  readonly random = (): number => this.env.random()
  readonly versions: Versions

  constructor(given: Pick<SwimContext, 'env' | 'options' | 'table' | 'node' | 'planes' | 'versions'>) {
    this.env = given.env
    this.options = given.options
    this.table = given.table
    this.node = given.node
    this.awareness = new Awareness(given.options.awarenessMaxMultiplier)
    this.planes = given.planes
    this.versions = given.versions
  }
}

/** What the layer counts, for metrics. */
export class SwimCounters {
  probes = 0
  failedProbes = 0
  suspicions = 0
  refutations = 0
  pushPulls = 0
  /** Pings that were meant for another name at our address. */
  misdirectedPings = 0
}

/** What this node says of itself. */
export function aliveSelf({ table, env, node, versions, selfRow }: SwimContext): Alive {
  const [incarnation, meta] = [table.incarnation(selfRow), table.meta(selfRow)]
  return { tag: SWIM_TAGS.alive, incarnation, node, peer: env.self, meta, versions }
}

/** Tells the layers above a fact of membership. */
export function tell(context: SwimContext, event: MembershipEvent): void {
  context.env.emit(event)
}

/** Adjusts the health score and tells of a change. */
export function adjustHealth(context: SwimContext, delta: number): void {
  if (!context.options.localHealth || !context.awareness.apply(delta)) return
  tell(context, { type: 'health', score: context.awareness.score })
}

/** Timer kinds of the layer. */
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
  lastLook: 10,
} as const
