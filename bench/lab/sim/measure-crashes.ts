import type { MembershipEvent } from '../../../packages/hearsay/src/core/ports.ts'
import { SWIM_TAGS } from '../../../packages/hearsay/src/membership/swim/messages.ts'
import type { SwimOptions } from '../../../packages/hearsay/src/membership/swim/options.ts'
import type { Simulation } from '../../../packages/hearsay/src/sim/index.ts'
import { quantile } from '../../../packages/lab/src/experiments/measure.ts'
import { convergedCluster } from './converged-cluster.ts'

/** A cluster with full membership in which some processes crash. Their hosts stay up and refuse connections. */
export interface CrashPlan {
  readonly nodes: number
  /** The number of nodes that crash. */
  readonly crashes: number
  /** The crashes are spread evenly over this much virtual time from the start, in milliseconds. */
  readonly crashMs: number
  /** Total virtual time, in milliseconds. */
  readonly virtualMs: number
}

/** The results and the cost of a crash simulation. */
export interface CrashStats extends CrashPlan {
  readonly events: number
  readonly cpuSeconds: number
  /** Peak resident memory of the process. */
  readonly peakBytes: number
  /** The number of crashes that every survivor detected. */
  readonly detectedByAll: number
  /** The fraction of survivors that detected the least widely detected crash. */
  readonly minDetectedShare: number
  /** The number of times a live member was reported dead. */
  readonly falseDeaths: number
  /** Time from a crash until the last survivor detects it: median and maximum over the crashes that all detected. */
  readonly medianMs: number
  readonly maxMs: number
  /** The number of suspect and dead messages sent, including retransmissions. */
  readonly updatesSent: number
  readonly traceHash: string
}

const SECOND_MS = 1000
/**
 * A cluster this large always has updates to gossip. The WAN gossip interval packs more of them into each packet, and
 * each is transmitted 15 times instead of 20, which still reaches every node. With a longer interval the updates would
 * not fit into the packets and would pile up.
 */
const SETTINGS: Partial<SwimOptions> = { gossipIntervalMs: 500, retransmitMult: 3 }

/**
 * Simulates the crashes and measures their detection.
 *
 * @param progress - Called after each virtual second.
 */
export function measureCrashes(plan: CrashPlan, progress: (text: string) => void = () => {}): CrashStats {
  const started = process.cpuUsage()
  const { nodes } = plan
  const sim = convergedCluster({ nodes, groupSize: nodes, loss: 0, trace: 'hash', settings: SETTINGS })
  const deaths = new CrashTracker(plan, sim)
  for (let at = 0; at < plan.virtualMs; at += SECOND_MS) {
    sim.run(Math.min(SECOND_MS, plan.virtualMs - at))
    progress(`${at / SECOND_MS + 1} of ${plan.virtualMs / SECOND_MS} virtual seconds`)
  }
  const { user, system } = process.cpuUsage(started)
  const { counters, traceHash } = sim
  const updatesSent = [SWIM_TAGS.suspect, SWIM_TAGS.dead].reduce((sum, tag) => sum + (counters.byTag[tag] ?? 0), 0)
  const { events } = counters
  const peakBytes = process.resourceUsage().maxRSS * 1024
  return { ...plan, events, cpuSeconds: (user + system) / 1e6, peakBytes, updatesSent, traceHash, ...deaths.figures() }
}

/** Tracks how many survivors have detected each crash, and how long that took. */
class CrashTracker {
  readonly #sim: Simulation
  readonly #survivors: number
  readonly #victims: ReadonlySet<number>
  /** The crash time of each victim. */
  readonly #crashedAt = new Map<number, number>()
  /** The number of survivors that have detected each victim's crash. */
  readonly #knownBy = new Map<number, number>()
  readonly #detectionMs: number[] = []
  #falseDeaths = 0

  constructor({ nodes, crashes, crashMs }: CrashPlan, sim: Simulation) {
    this.#sim = sim
    this.#survivors = nodes - crashes
    const victims = Array.from({ length: crashes }, (_, i) => Math.floor((i * nodes) / crashes))
    this.#victims = new Set(victims)
    for (const [i, victim] of victims.entries()) {
      sim.at(((i + 0.5) * crashMs) / crashes, () => this.#crash(victim))
    }
    sim.onEvent((node, event) => {
      const membershipEvent = event as MembershipEvent
      if (membershipEvent.type === 'member-gone') this.#onGone(node.index, membershipEvent.member.peer)
    })
  }

  figures(): Pick<CrashStats, 'detectedByAll' | 'minDetectedShare' | 'falseDeaths' | 'medianMs' | 'maxMs'> {
    const fewest = Math.min(...[...this.#victims].map((victim) => this.#knownBy.get(victim) ?? 0))
    return {
      detectedByAll: this.#detectionMs.length,
      minDetectedShare: fewest / this.#survivors,
      falseDeaths: this.#falseDeaths,
      medianMs: quantile(this.#detectionMs, 0.5, 'upper'),
      maxMs: quantile(this.#detectionMs, 1),
    }
  }

  #crash(victim: number): void {
    this.#crashedAt.set(victim, this.#sim.now)
    this.#sim.nodes[victim]?.crash()
  }

  #onGone(at: number, victim: number): void {
    const crashedAt = this.#crashedAt.get(victim)
    if (crashedAt === undefined) this.#falseDeaths++
    if (crashedAt === undefined || this.#victims.has(at)) return // detections by other victims do not count
    const knownBy = (this.#knownBy.get(victim) ?? 0) + 1
    this.#knownBy.set(victim, knownBy)
    if (knownBy === this.#survivors) this.#detectionMs.push(this.#sim.now - crashedAt)
  }
}
