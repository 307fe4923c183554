import type { Coordinates } from '../protocols/membership/coordinates/coordinates.ts'
import { LANES } from '../protocols/membership/serf/lanes.ts'
import type { Serf } from '../protocols/membership/serf/serf.ts'
import type { Swim } from '../protocols/membership/swim/swim.ts'
import type { NodeStats } from './api.ts'
import type { Broadcasts } from './broadcasts.ts'
import type { DurationStats } from './duration-histogram.ts'
import type { Runtime } from './runtime.ts'

/** The components of a node that provide statistics. */
export interface StatsParts {
  readonly runtime: Runtime
  readonly swim: Swim
  readonly serf: Serf
  readonly coordinates: Coordinates | undefined
  readonly broadcasts: Broadcasts | undefined
  readonly roundTrips: DurationStats
}

/** Collects a node's statistics. */
export function nodeStats({ runtime, swim, serf, coordinates, broadcasts, roundTrips }: StatsParts): NodeStats {
  const { counters } = swim
  const traffic = runtime.traffic()
  const rejected = coordinates?.rejected ?? 0
  return {
    ...traffic,
    dropped: rejected === 0 ? traffic.dropped : { ...traffic.dropped, ERR_BAD_COORDINATE: rejected },
    health: swim.health,
    incarnation: swim.incarnation,
    liveMembers: swim.liveCount,
    knownMembers: swim.memberCount,
    queuedBroadcasts: swim.queuedBroadcasts,
    queues: {
      members: swim.queuedIn(LANES.members),
      intents: swim.queuedIn(LANES.intents),
      queries: swim.queuedIn(LANES.queries),
      events: swim.queuedIn(LANES.events),
    },
    clocks: serf.clocks,
    coordinateResets: coordinates?.resets ?? 0,
    suspicions: counters.suspicions,
    refutations: counters.refutations,
    probes: counters.probes,
    failedProbes: counters.failedProbes,
    roundTrips,
    ...(broadcasts && { broadcasts: broadcasts.stats(), payloads: broadcasts.payloads.stats() }),
  }
}
