import { fingerprintOf, InvariantError, type Simulation, type Tunables } from '../../packages/hearsay/src/sim/index.ts'
import type { RunOutcome } from '../support/seed.ts'
import { endFaults, HEAL_POLL_MS, HEAL_TIMEOUT_MS } from './heal.ts'
import { formatTunables, networkTunables, nodeTunables, stallProcesses } from './tunables.ts'
import { type Plan, planOf, SETTLE_MS } from './plan.ts'
import { AGREEMENT, disagreement, incarnationsNeverFall, QUEUES_DRAIN, UndrainedQueues } from './properties.ts'
import { NodeCluster } from '../../packages/lab/src/experiments/cluster/node-cluster.ts'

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

/** Runs a random cluster of default nodes under random faults. Afterwards all nodes must agree on the live members. */
export async function runSeed(seed: number, options: SeedOptions = {}): Promise<SeedOutcome> {
  const plan = options.plan ?? planOf(seed)
  const cluster = await startCluster(seed, plan, options)
  const { sim } = cluster
  const progress = { healedAfterMs: 0 }
  let violation: Violation | undefined
  try {
    violation = await simulate(cluster, plan, options.healTimeoutMs ?? HEAL_TIMEOUT_MS, progress)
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

async function startCluster(seed: number, plan: Plan, { injectBug, inspect }: SeedOptions): Promise<NodeCluster> {
  const { tunables, loss, heartbeats } = plan
  const latency = { kind: 'uniform', minMs: 0.2, maxMs: 5 } as const
  const trace = inspect === undefined ? 'hash' : 'full'
  const options = nodeTunables(tunables)
  const cluster = new NodeCluster(
    { seed, trace, latency, jitterMs: 2, loss, ...networkTunables(tunables) },
    { ...options, swim: { ...options.swim, refute: injectBug !== true }, ...(heartbeats && { accrual: {} }) },
  )
  await cluster.start(plan.nodes)
  stallProcesses(cluster.net, tunables, seed)
  cluster.sim.addInvariant(incarnationsNeverFall(cluster))
  cluster.net.applyFaults(plan.schedule)
  return cluster
}

/**
 * Runs the cluster through formation, faults and healing.
 * @throws {InvariantError} If an invariant is violated.
 */
async function simulate(
  cluster: NodeCluster,
  plan: Plan,
  healTimeoutMs: number,
  progress: { healedAfterMs: number },
): Promise<Violation | undefined> {
  const { net, sim } = cluster
  await net.advance(SETTLE_MS + plan.durationMs)
  const faultsEndedAt = sim.now
  endFaults(sim)
  await cluster.runUntil(() => disagreement(cluster) === undefined, healTimeoutMs, HEAL_POLL_MS)
  progress.healedAfterMs = sim.now - faultsEndedAt
  const agreed = violationOf(AGREEMENT, disagreement(cluster))
  if (agreed !== undefined) return agreed
  await net.advance(30_000)
  return checkSettles(cluster)
}

/** Checks that the cluster settles. Packet loss continues, so transient updates are allowed as long as they clear. */
async function checkSettles(cluster: NodeCluster): Promise<Violation | undefined> {
  const queues = new UndrainedQueues(cluster)
  let [differs, undrained] = [disagreement(cluster), queues.poll()]
  const isSettled = (): boolean => {
    if (differs !== undefined) differs = disagreement(cluster)
    undrained = queues.poll()
    return differs === undefined && undrained === undefined
  }
  await cluster.runUntil(isSettled, DRAIN_TIMEOUT_MS, 100)
  return violationOf(AGREEMENT, differs) ?? violationOf(QUEUES_DRAIN, undrained)
}

function violationOf(
  property: typeof AGREEMENT | typeof QUEUES_DRAIN,
  detail: string | undefined,
): Violation | undefined {
  return detail === undefined ? undefined : { fingerprint: fingerprintOf(property), detail }
}
