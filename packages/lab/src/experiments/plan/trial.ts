import type { SwimOptions } from 'hearsay'
import { deriveSeed, randomFloat, randomInt } from 'hearsay/internal/base'
import { pushPullIntervalMs, swimOptions } from 'hearsay/protocols'
import type { PendingEvent } from './pending-event.ts'
import { Churn, spareSlots } from './churn.ts'
import type { Conditions } from './conditions.ts'
import { type DeathKind, DynamicCluster, type NodeSettings } from './dynamic-cluster.ts'

/** The number of failures and user events in one trial. */
export interface TrialWorkload {
  /** Host failures. */
  readonly deaths: number
  /** Process crashes on hosts that stay up. */
  readonly kills: number
  /** User events. */
  readonly events: number
}

/** The inputs of one trial, as plain data that can be sent to a thread. */
export interface TrialSpec {
  readonly settings: NodeSettings
  readonly conditions: Conditions
  readonly workload: TrialWorkload
  readonly seed: number
}

/** The measurements of one trial. */
export interface TrialResult {
  /**
   * For each host failure, the milliseconds until every survivor detected it. Omitted if all observers departed first.
   */
  readonly detectMs: readonly number[]
  /** For each process crash, the milliseconds until every survivor detected it. */
  readonly killMs: readonly number[]
  /** For each user event, the milliseconds until every other member received it. */
  readonly eventMs: readonly number[]
  readonly falseDeaths: number
  /** The total simulated lifetime of all members, in days. */
  readonly memberDays: number
  /** Bytes sent per member per second when idle. */
  readonly bytesPerSecond: number
}

/** The size of the IP and UDP headers of a datagram. */
export const HEADER_BYTES = 28
/** The payload size of a user event. */
export const EVENT_BYTES = 64
/** The pause between two user events. */
export const EVENT_GAP_MS = 250
/** The pause between a member's return and the next failure. A random fraction of a probe interval is added. */
export const RECOVERY_MS = 1000
/** The warm-up time before measuring. */
const WARM_UP_MS = 5000
const IDLE_WITHOUT_PUSH_PULL_MS = 20_000
const EVENT_TIMEOUT_MS = 20_000
const DETECTION_TIMEOUT_MS = 400_000
const REJOIN_TIMEOUT_MS = 60_000
/** The idle phase lasts until churn has replaced about this many members. */
const IDLE_CHURN_CHANGES = 4
/** Caps the extension of the idle phase for churn. */
const MAX_IDLE_MS = 180_000

/**
 * Returns the length of the idle phase in milliseconds: a whole number of push/pull periods. Push/pull messages are by
 * far the largest, so a partial period would sample an arbitrary part of them.
 */
export function idlePhaseMs(options: SwimOptions, { nodes, churnPerHour }: Conditions): number {
  const { pushPullIntervalMs: interval } = options
  const period = interval > 0 ? pushPullIntervalMs(interval, nodes) : IDLE_WITHOUT_PUSH_PULL_MS
  const limit = churnPerHour === 0 ? 0 : Math.min(MAX_IDLE_MS, (IDLE_CHURN_CHANGES * 3_600_000) / churnPerHour)
  return period * Math.max(1, Math.ceil(limit / period))
}

/**
 * Runs one trial: a simulated cluster goes through an idle phase, user events and failures. Deterministic for a given
 * spec.
 *
 * @param onProgress - Receives the completed fraction, from 0 to 1.
 */
export function runTrial(spec: TrialSpec, onProgress: (done: number) => void): TrialResult {
  return new Trial(spec, onProgress).run()
}

class Trial {
  readonly #spec: TrialSpec
  readonly #onProgress: (done: number) => void
  readonly #options: SwimOptions
  readonly #cluster: DynamicCluster
  readonly #steps: number
  #step = 0

  constructor(spec: TrialSpec, onProgress: (done: number) => void) {
    const { settings, conditions, workload, seed } = spec
    const { nodes, loss, latencyMs, churnPerHour } = conditions
    const latency = { kind: 'uniform', minMs: latencyMs / 2, maxMs: 1.5 * latencyMs } as const
    const spare = spareSlots(churnPerHour)
    this.#spec = spec
    this.#onProgress = onProgress
    this.#options = swimOptions('lan', settings.swim)
    this.#steps = 1 + workload.events + workload.kills + workload.deaths
    this.#cluster = new DynamicCluster({ ...settings, seed, size: nodes, spare, network: { latency, loss } })
    new Churn(this.#cluster, churnPerHour, deriveSeed(seed, CHURN)).start()
  }

  run(): TrialResult {
    const { events, kills, deaths } = this.#spec.workload
    const bytesPerSecond = this.#measureIdleTraffic()
    const eventMs = this.#repeat(events, (i) => this.#fireEvent(i))
    const killMs = this.#repeat(kills, () => this.#detectDeath('process'))
    const detectMs = this.#repeat(deaths, () => this.#detectDeath('host'))
    const { falseDeaths, sim } = this.#cluster
    const memberDays = (this.#spec.conditions.nodes * sim.now) / 86_400_000
    return { detectMs, killMs, eventMs, falseDeaths, memberDays, bytesPerSecond }
  }

  /** Measures the bytes sent per member per second while nothing but churn happens. */
  #measureIdleTraffic(): number {
    const { sim } = this.#cluster
    const sent = (): number => sim.counters.bytes + HEADER_BYTES * sim.counters.datagramsSent
    const durationMs = idlePhaseMs(this.#options, this.#spec.conditions)
    sim.run(WARM_UP_MS)
    const before = sent()
    sim.run(durationMs)
    this.#reportStep()
    return (1000 * (sent() - before)) / durationMs / this.#spec.conditions.nodes
  }

  #fireEvent(number: number): number | undefined {
    const { sim } = this.#cluster
    const [name, source] = [`plan-${number}`, this.#randomMember()]
    const delivered = this.#cluster.expectEvent((event) => event.type === 'user-event' && event.name === name, source)
    const firedAt = sim.now
    this.#cluster.sendEvent(source, name, new Uint8Array(EVENT_BYTES))
    const ms = this.#wait(delivered, firedAt, EVENT_TIMEOUT_MS)
    sim.run(EVENT_GAP_MS)
    return ms
  }

  /**
   * Crashes a random member at a random time, waits until all members detect it, then restarts it and waits until all
   * see it.
   */
  #detectDeath(kind: DeathKind): number | undefined {
    const { sim } = this.#cluster
    sim.run(RECOVERY_MS + this.#options.probeIntervalMs * randomFloat(() => sim.workload.next()))
    const victim = this.#randomMember()
    const isOf = (event: { readonly member: { readonly peer: number } }): boolean => event.member.peer === victim
    const known = this.#cluster.expectEvent((event) => event.type === 'fail' && isOf(event), victim)
    const diedAt = sim.now
    this.#cluster.crash(victim, kind)
    const ms = this.#wait(known, diedAt, DETECTION_TIMEOUT_MS)
    const back = this.#cluster.expectEvent((event) => event.type === 'join' && isOf(event), victim)
    this.#cluster.rejoin(victim, this.#randomMember())
    sim.runUntil(() => back.isComplete, REJOIN_TIMEOUT_MS)
    return ms
  }

  /**
   * Returns the milliseconds until all remaining members emitted the event, capped at `timeoutMs`, or `undefined` if all
   * departed first.
   */
  #wait(pending: PendingEvent, since: number, timeoutMs: number): number | undefined {
    const { sim } = this.#cluster
    sim.runUntil(() => pending.isComplete, timeoutMs)
    if (!pending.isComplete) return sim.now - since
    return pending.lastEmittedAt === undefined ? undefined : pending.lastEmittedAt - since
  }

  #randomMember(): number {
    const { settled, sim } = this.#cluster
    return settled[randomInt(() => sim.workload.next(), settled.length)] as number
  }

  #repeat(count: number, action: (number: number) => number | undefined): number[] {
    return Array.from({ length: count }, (_, i) => {
      const ms = action(i)
      this.#reportStep()
      return ms
    }).filter((ms) => ms !== undefined)
  }

  #reportStep(): void {
    this.#onProgress(++this.#step / this.#steps)
  }
}

/** Identifies the random stream for churn. */
const CHURN = 0x6368
