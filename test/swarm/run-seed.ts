import {
  applySchedule,
  fingerprintOf,
  InvariantError,
  type Tunables,
  Simulation,
} from '../../packages/hearsay/src/sim/index.ts'
import type { RunOutcome } from '../support/seed.ts'
import { heal, HEAL_TIMEOUT_MS } from './heal.ts'
import { formatTunables, networkTunables, simTunables, swimTunables, withTunables } from './tunables.ts'
import { type Plan, planOf, SETTLE_MS } from './plan.ts'
import { AGREEMENT, disagreement, incarnationsNeverFall, QUEUES_DRAIN, UndrainedQueues } from './properties.ts'
import { simWire } from '../../packages/hearsay/src/codec/index.ts'
import { fullNodeFactory } from '../../packages/lab/src/experiments/cluster/full-node.ts'

/** The outcome of one seed. */
export interface SeedOutcome extends RunOutcome {
  readonly seed: number
  readonly tunables: Tunables
  /** The virtual milliseconds from the end of the faults until all nodes agreed. */
  readonly healedAfterMs: number
  readonly events: number
  /** The fingerprint of the violated property, or `undefined` if all passed. */
  readonly fingerprint: string | undefined
}

/** Overrides for a run. */
export interface SeedOptions {
  /** Disables refutation, a deliberate bug that the properties must catch. */
  readonly injectBug?: boolean
  /** Replaces the plan derived from the seed. */
  readonly plan?: Plan
  /** The time allowed for convergence after the faults, in virtual milliseconds. */
  readonly healTimeoutMs?: number
  /** Called with the simulation at the end of the run. Enables full tracing. */
  readonly inspect?: (sim: Simulation, plan: Plan) => void
}

const DRAIN_TIMEOUT_MS = 15_000

/** Runs a random cluster under random faults. Afterwards all nodes must agree on the live members. */
export function runSeed(seed: number, options: SeedOptions = {}): SeedOutcome {
  const plan = options.plan ?? planOf(seed)
  const sim = simOf(seed, plan, options)
  const progress = { healedAfterMs: 0 }
  let violation: Violation | undefined
  try {
    violation = simulate(sim, plan, options.healTimeoutMs ?? HEAL_TIMEOUT_MS, progress)
  } catch (error) {
    if (!(error instanceof InvariantError)) throw error
    violation = { fingerprint: error.fingerprint, detail: error.message }
  }
  options.inspect?.(sim, plan)
  return {
    seed,
    nodes: plan.nodes,
    faults: plan.schedule.length,
    tunables: plan.tunables,
    traceHash: sim.traceHash,
    healedAfterMs: progress.healedAfterMs,
    events: sim.counters.events,
    fingerprint: violation?.fingerprint,
    failure: violation && `${violation.detail}${tunablesLine(plan)}`,
  }
}

function tunablesLine({ tunables }: Plan): string {
  const text = formatTunables(tunables)
  return text === '' ? '' : `\ntunables: ${text}`
}

interface Violation {
  readonly fingerprint: string
  readonly detail: string
}

function simOf(seed: number, plan: Plan, { injectBug, inspect }: SeedOptions): Simulation {
  const { wire, sizeOf, packetBudget } = simWire(plan.nodes)
  const { tunables, loss } = plan
  const latency = { kind: 'uniform', minMs: 0.2, maxMs: 5 } as const
  const network = { latency, jitterMs: 2, loss, ...networkTunables(tunables) }
  const trace = inspect === undefined ? 'hash' : 'full'
  const wireOption = plan.wire ? { wire } : {}
  const sim = new Simulation({ seed, network, sizeOf, packetBudget, trace, ...wireOption, ...simTunables(tunables) })
  const swim = { ...swimTunables(tunables), refute: injectBug !== true }
  const createLayer = withTunables(fullNodeFactory(swim, plan.heartbeats ? {} : undefined), tunables, seed)
  for (let i = 0; i < plan.nodes; i++) sim.addNode(createLayer)
  sim.addInvariant(incarnationsNeverFall(sim))
  applySchedule(sim, plan.schedule, { restart: createLayer })
  return sim
}

/**
 * Runs the cluster through formation, faults and healing.
 * @throws {InvariantError} If an invariant is violated.
 */
function simulate(
  sim: Simulation,
  plan: Plan,
  healTimeoutMs: number,
  progress: { healedAfterMs: number },
): Violation | undefined {
  sim.run(SETTLE_MS + plan.durationMs)
  const faultsEndedAt = sim.now
  heal(sim, healTimeoutMs)
  progress.healedAfterMs = sim.now - faultsEndedAt
  const agreed = violationOf(AGREEMENT, disagreement(sim))
  if (agreed !== undefined) return agreed
  sim.run(30_000)
  return checkSettles(sim)
}

/** Checks that the cluster settles. Packet loss continues, so transient updates are allowed as long as they clear. */
function checkSettles(sim: Simulation): Violation | undefined {
  const queues = new UndrainedQueues(sim)
  let [differs, undrained] = [disagreement(sim), queues.poll()]
  const isSettled = (): boolean => {
    if (differs !== undefined) differs = disagreement(sim)
    undrained = queues.poll()
    return differs === undefined && undrained === undefined
  }
  sim.runUntil(isSettled, DRAIN_TIMEOUT_MS, 100)
  return violationOf(AGREEMENT, differs) ?? violationOf(QUEUES_DRAIN, undrained)
}

function violationOf(
  property: typeof AGREEMENT | typeof QUEUES_DRAIN,
  detail: string | undefined,
): Violation | undefined {
  return detail === undefined ? undefined : { fingerprint: fingerprintOf(property), detail }
}
