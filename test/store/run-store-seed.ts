import { below, deriveSeed, Rng } from '../../packages/hearsay/src/base/rng.ts'
import type { Env } from '../../packages/hearsay/src/core/env.ts'
import { STORE_TAGS } from '../../packages/hearsay/src/core/tags.ts'
import { applySchedule, type FaultSchedule, RANDOM_FAULTS, randomSchedule } from '../../packages/hearsay/src/sim/index.ts'
import type { Store } from '../../packages/hearsay/src/protocols/state/index.ts'
import { unseal } from '../../packages/hearsay/src/protocols/state/store/record.ts'
import type { RunOutcome } from '../support/seed.ts'
import { endFaults } from '../swarm/heal.ts'
import { FlippingEnv } from './flipping-env.ts'
import { StoreCluster } from './store-cluster.ts'
import { Writers } from './writers.ts'

/** How one seed ended. */
export interface StoreOutcome extends RunOutcome {
  readonly writes: number
  /** Writes that were acknowledged by a node that never lost its disk afterwards. */
  readonly durable: number
  /** Disks that were lost with a crash. */
  readonly wiped: number
  /** Records that were sent with a wrong bit. */
  readonly flipped: number
  /** From the end of the faults until all had the same, s. */
  readonly equalAfterS: number
}

const HEAL_LIMIT_MS = 120_000
const LOOK_MS = 250
/** Until the last value has expired, and what its end has caused is over. */
const CALM_MS = 20_000
const QUIET_MS = 10_000
/** Until all nodes have heeded that a value is over. */
const EXPIRY_MS = 2000
/** Short, so that deletions are dormant when those who were cut off come back. */
const SETTINGS = { certificateMs: 5000, dormantMs: 3_600_000 }

/** One random cluster that writes, random faults, then peace: all must have the same, and nothing lost or back again. */
export function runStoreSeed(seed: number): StoreOutcome {
  const run = new StoreRun(seed)
  const failure = run.failure()
  const { cluster, writers, wiped, flipped, equalAfterS, faults } = run
  const { sim } = cluster
  return {
    ...{ nodes: sim.nodes.length, faults, writes: writers.writes, durable: writers.ledger.durable },
    ...{ wiped, flipped, equalAfterS, traceHash: sim.traceHash, failure },
  }
}

class StoreRun {
  readonly cluster: StoreCluster
  readonly writers: Writers
  readonly faults: number
  wiped = 0
  equalAfterS = Number.POSITIVE_INFINITY
  readonly #random: () => number
  readonly #durationMs: number
  readonly #envs: FlippingEnv[] = []

  constructor(seed: number) {
    const rng = new Rng(deriveSeed(seed, 0xd15c))
    this.#random = () => rng.next()
    const nodes = 3 + below(this.#random, 10)
    this.#durationMs = 20_000 + below(this.#random, 40_000)
    const schedule = this.#schedule(rng, nodes)
    this.faults = schedule.length
    const network = { loss: below(this.#random, 4) / 100, duplication: 0.02 }
    const conflicts = { 'all/': 'all' } as const
    const wire = seed % 2 === 0
    this.cluster = new StoreCluster({ seed, nodes, network, settings: SETTINGS, conflicts, wire, wrap: this.#wrap })
    this.writers = new Writers(this.cluster)
    applySchedule(this.cluster.sim, schedule, { restart: this.#restart })
  }

  get flipped(): number {
    return this.#envs.reduce((sum, env) => sum + env.flipped, 0)
  }

  /** Lets everything happen. @returns what is wrong in the end */
  failure(): string | undefined {
    const { sim } = this.cluster
    sim.run(this.#durationMs)
    this.#makePeace()
    const healedAt = sim.now
    if (!sim.runUntil(() => this.cluster.isEqual, HEAL_LIMIT_MS, LOOK_MS)) return 'not all have the same in the end'
    this.equalAfterS = (sim.now - healedAt) / 1000
    sim.run(CALM_MS)
    const before = this.#recordsSent()
    sim.run(QUIET_MS)
    const more = this.#recordsSent() - before
    if (more > 0) return `${more} messages with records though all have the same`
    // A value that a clock ahead of the others has written may end just now, which each finds out for itself.
    const isEqual = sim.runUntil(() => this.cluster.isEqual, EXPIRY_MS, LOOK_MS)
    return isEqual ? this.#wrongRecord() : 'not all have the same any more'
  }

  readonly #wrap = (env: Env): Env => {
    const wrapped = new FlippingEnv(env, this.#random)
    this.#envs.push(wrapped)
    return wrapped
  }

  /** Every third process finds another disk. */
  readonly #restart = (env: Env): Store => {
    if (below(this.#random, 3) === 0) {
      this.wiped++
      this.cluster.disks[env.self]?.wipe()
      this.writers.ledger.onWiped(env.self)
    }
    return this.cluster.make(env)
  }

  #schedule(rng: Rng, nodes: number): FaultSchedule {
    const [intensity, restarts] = [5 + below(this.#random, 15), below(this.#random, 2) === 0]
    const wanted = { nodes, durationMs: this.#durationMs, intensity, restarts, repeated: 0.2 }
    return randomSchedule(rng, { ...wanted, kinds: RANDOM_FAULTS })
  }

  /** All run again, and know the time. */
  #makePeace(): void {
    const { sim, skewMs } = this.cluster
    this.writers.isOver = true
    endFaults(sim)
    for (const node of sim.nodes) {
      skewMs[node.index] = 0
      if (node.state === 'crashed') node.restart(this.#restart)
    }
  }

  #wrongRecord(): string | undefined {
    return this.writers.ledger.wrongIn((key) =>
      this.cluster.disks.flatMap((disk) => {
        const bytes = disk.get(key)
        return bytes === undefined ? [] : unseal(bytes)
      }),
    )
  }

  /** Messages beyond comparisons. */
  #recordsSent(): number {
    const { byTag } = this.cluster.sim.counters
    return [STORE_TAGS.news, STORE_TAGS.want, STORE_TAGS.portion].reduce((sum, tag) => sum + (byTag[tag] ?? 0), 0)
  }
}
