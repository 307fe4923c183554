import { below, deriveSeed, Rng } from '../../packages/hearsay/src/base/rng.ts'
import type { Env } from '../../packages/hearsay/src/core/env.ts'
import { applySchedule, RANDOM_FAULTS, randomSchedule } from '../../packages/hearsay/src/sim/index.ts'
import type { Store } from '../../packages/hearsay/src/protocols/state/index.ts'
import type { RunOutcome } from '../support/seed.ts'
import { endFaults } from '../swarm/heal.ts'
import { Clients, type Conduct } from './clients.ts'
import { violationsIn } from './consistency.ts'
import { StoreCluster } from './store-cluster.ts'

/** How one seed ended. */
export interface ConsistencyOutcome extends RunOutcome {
  readonly operations: number
  readonly moves: number
  readonly waits: number
  readonly disappointed: number
  readonly veiled: number
  /** Disks that were lost with a crash. */
  readonly wiped: number
}

/** Longer than a run, so that no cause is too old to count. */
const CAUSAL_MS = 120_000
const SETTINGS = { causalMs: CAUSAL_MS, certificateMs: CAUSAL_MS }
/** Keys that keep all values begin so. */
const KEEPING_ALL = 'all/'
const HEAL_LIMIT_MS = 60_000
const LOOK_MS = 500
/** Clocks are off by so much at most; more would make writes look older than causes may be. */
const MAX_SKEW_MS = 10_000

/** Clients at a random cluster under random faults: what they read and wrote must be causally consistent. */
export function runConsistencySeed(seed: number, conduct: Conduct = 'careful'): ConsistencyOutcome {
  const run = new ConsistencyRun(seed, conduct)
  const failure = run.failure()
  const { sim } = run.cluster
  const { history, moves, waits, disappointed, veiled } = run.clients
  return {
    ...{ nodes: sim.nodes.length, faults: run.faults, operations: history.length, wiped: run.wiped },
    ...{ moves, waits, disappointed, veiled, traceHash: sim.traceHash, failure },
  }
}

class ConsistencyRun {
  readonly cluster: StoreCluster
  readonly clients: Clients
  readonly faults: number
  wiped = 0
  readonly #random: () => number
  readonly #durationMs: number
  readonly #losesDisks: boolean

  constructor(seed: number, conduct: Conduct) {
    const rng = new Rng(deriveSeed(seed, 0xca05e))
    this.#random = () => rng.next()
    const nodes = 3 + below(this.#random, 5)
    this.#durationMs = 10_000 + below(this.#random, 15_000)
    this.#losesDisks = below(this.#random, 2) === 0
    const [intensity, restarts] = [5 + below(this.#random, 15), below(this.#random, 2) === 0]
    const wanted = { nodes, durationMs: this.#durationMs, intensity, restarts, repeated: 0.2 }
    const schedule = randomSchedule(rng, { ...wanted, kinds: RANDOM_FAULTS })
    this.faults = schedule.length
    const network = { loss: below(this.#random, 10) / 100, duplication: 0.02 }
    this.cluster = new StoreCluster({ seed, nodes, network, settings: SETTINGS, conflicts: { [KEEPING_ALL]: 'all' } })
    for (const { index } of this.cluster.sim.nodes)
      this.cluster.skewMs[index] = below(this.#random, 2 * MAX_SKEW_MS) - MAX_SKEW_MS
    this.clients = new Clients(this.cluster, 2 * nodes, conduct)
    applySchedule(this.cluster.sim, schedule, { restart: this.#restart })
  }

  /** Lets everything happen. @returns what is wrong */
  failure(): string | undefined {
    const { sim } = this.cluster
    sim.run(this.#durationMs)
    endFaults(sim)
    for (const node of sim.nodes) if (node.state === 'crashed') node.restart(this.#restart)
    sim.run(this.#durationMs / 4) // while clients go on
    this.clients.isOver = true
    const [violation] = violationsIn(this.clients.history, (key) => key.startsWith(KEEPING_ALL))
    if (violation !== undefined) return `${violation.pattern}, breaks ${violation.breaks}: ${violation.text}`
    if (!sim.runUntil(() => this.cluster.isEqual, HEAL_LIMIT_MS, LOOK_MS)) return 'not all have the same in the end'
    const limitMs = this.wiped > 0 ? CAUSAL_MS + HEAL_LIMIT_MS : LOOK_MS // what a lost cause hides comes when that is old
    const isShown = sim.runUntil(() => this.clients.hidden === 0, limitMs, LOOK_MS)
    return isShown ? undefined : 'all have the same, but sessions do not see it'
  }

  readonly #restart = (env: Env): Store => {
    if (this.#losesDisks && below(this.#random, 2) === 0) {
      this.wiped++
      this.cluster.disks[env.self]?.wipe()
    }
    return this.cluster.make(env)
  }
}
