import { PROFILES, type SwimOptions } from 'hearsay'
import { shuffle } from 'hearsay-common'
import { type NetworkOptions, TIMER } from 'hearsay/unstable'
import { BlockedProcess, type ThreadModel } from '../cluster/blocked-process.ts'
import { GatedProcess } from '../cluster/gated-process.ts'
import { indexOf, type GateFactory, SwimCluster } from '../cluster/swim-cluster.ts'

/** Timers that the probing thread waits on. */
const PROBING: ReadonlySet<number> = new Set([TIMER.probeTick, TIMER.probeTimeout, TIMER.probeEnd])
const LOOPS: ReadonlySet<number> = new Set([TIMER.gossip, TIMER.pushPull])

/**
 * Models memberlist's goroutines: one each for probing, gossip, push/pull and reading datagrams. Suspicion timeouts and
 * nacks each run in a goroutine of their own.
 *
 * @param isEager - Whether updates are gossiped immediately. Otherwise they wait for the next tick, even after an idle
 *   period.
 */
function memberlistThreads(isEager: boolean): ThreadModel {
  return { ...THREADS, tickerMs: (kind) => (kind === TIMER.gossip && !isEager ? PROFILES.lan.gossipIntervalMs : 0) }
}

const THREADS: Omit<ThreadModel, 'tickerMs'> = {
  threadOf: (kind) => (PROBING.has(kind) ? TIMER.probeTick : LOOPS.has(kind) ? kind : undefined),
  isTick: (kind) => kind === TIMER.probeTick,
  /**
   * The time to read, decode and answer a datagram. The paper gives no value, so this is an estimate for a 2017 agent.
   * It may be off by a factor of two (see README.md).
   */
  readMs: 0.1,
  streamTimeoutMs: PROFILES.lan.streamTimeoutMs,
}

/**
 * How a member is blocked. `threads` stalls the member's threads when they send or receive, as in the Lifeguard paper.
 * `messages` holds back the member's messages, but lets its timers fire.
 */
export type Blocking = 'threads' | 'messages'

/** One cell of the paper's parameter grid. */
export interface Anomaly {
  /** The number of members that are blocked at the same time (C in the Lifeguard paper). */
  readonly concurrent: number
  /** How long the members stay blocked each time, in milliseconds (D in the Lifeguard paper). */
  readonly durationMs: number
  /** The gap between two periods in which members are blocked, in milliseconds (`I` in the Lifeguard paper). */
  readonly intervalMs: number
}

/** The counts from one run. A false positive is a healthy member that is declared dead. */
export interface AnomalyOutcome {
  /** How many times any member declared a healthy member dead. */
  readonly falsePositives: number
  /** The false positives that were reported by healthy members. */
  readonly atHealthy: number
  readonly messages: number
  readonly bytes: number
}

/** A cluster in which some members can be blocked. */
export interface AnomalousCluster extends Pick<Anomaly, 'concurrent'> {
  readonly seed: number
  readonly members: number
  readonly swim: Partial<SwimOptions>
  readonly blocking: Blocking
  readonly network?: NetworkOptions
}

/** The parameters of one run. */
export interface AnomalyRun extends Anomaly, AnomalousCluster {
  readonly runMs: number
}

/** Runs a cluster in which some members are blocked repeatedly, and counts the false positives. */
export function runAnomaly(run: AnomalyRun): AnomalyOutcome {
  const { cluster, anomalous } = createSettledCluster(run)
  const count = { falsePositives: 0, atHealthy: 0 }
  cluster.onEvent((node, event) => {
    if (event.type !== 'member-gone' || anomalous.has(indexOf(event.member))) return
    count.falsePositives++
    if (!anomalous.has(node)) count.atHealthy++
  })
  block(cluster, [...anomalous], run, cluster.sim.now + run.runMs)
  cluster.sim.run(run.runMs)
  return { ...count, messages: cluster.messages, bytes: cluster.sim.counters.bytes }
}

/** Creates a cluster, lets it settle, and selects the members that will be blocked. */
export function createSettledCluster(plan: AnomalousCluster): { cluster: SwimCluster; anomalous: ReadonlySet<number> } {
  const { seed, members, swim, network, blocking } = plan
  const gate = gateFactory(blocking, swim)
  const cluster = new SwimCluster({ seed, size: members, swim, gate, ...(network && { network }) })
  const anomalous = sampleMembers(cluster, plan.concurrent)
  cluster.sim.run(SETTLE_MS)
  return { cluster, anomalous }
}

function sampleMembers(cluster: SwimCluster, count: number): Set<number> {
  const nodes = Array.from({ length: cluster.size }, (_, i) => i)
  shuffle(nodes, () => cluster.sim.faults.next())
  return new Set(nodes.slice(0, count))
}

function block(cluster: SwimCluster, nodes: readonly number[], anomaly: Anomaly, untilMs: number): void {
  const { sim } = cluster
  if (sim.now >= untilMs) return
  for (const node of nodes) cluster.gate(node).close()
  sim.at(sim.now + anomaly.durationMs, () => {
    for (const node of nodes) cluster.gate(node).open()
    sim.at(sim.now + anomaly.intervalMs, () => block(cluster, nodes, anomaly, untilMs))
  })
}

function gateFactory(blocking: Blocking, { eagerGossip }: Partial<SwimOptions>): GateFactory {
  if (blocking === 'messages') return (env, make) => new GatedProcess(env, make)
  const threads = memberlistThreads(eagerGossip !== false)
  return (env, make) => new BlockedProcess(env, make, threads)
}

const SETTLE_MS = 3000
