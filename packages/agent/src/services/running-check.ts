import type { Catalog, HealthStatus } from 'hearsay/plugins'
import type { HealthCheck } from 'hearsay/unstable/admin'
import { monotonicMs } from '../boot.ts'
import { followAlias } from './alias.ts'
import type { LocalCheck } from './api.ts'
import { setDeadline } from './deadline.ts'
import type { Check } from './definitions.ts'
import { type CheckResult, MAX_OUTPUT_BYTES, truncate } from './probes/probe.ts'
import type { ProbeScheduler } from './probes/scheduler.ts'

/** The part of a check's state that is saved across restarts. Times are values of {@link monotonicMs}. */
export interface SavedState extends CheckResult {
  readonly bootId?: string | undefined
  readonly ttlEndsAt?: number | undefined
  /**
   * When the other members will drop the checked service from their catalogs. Set only if this agent has left the
   * cluster.
   */
  readonly listedUntil?: number | undefined
}

/** The parts of the registry that a running check uses. */
export interface CheckHost {
  readonly nodeName: string
  readonly bootId: string
  readonly catalog: Catalog
  readonly scheduler: ProbeScheduler
  readonly updateIntervalMs: number
  mayRunScript(check: RunningCheck): boolean
  publish(check: RunningCheck, previous: HealthStatus): void
  deregisterService(check: RunningCheck): void
}

const MIN_DEREGISTER_MS = 60_000
/** How much longer a restored TTL lasts, because a report may have failed while the agent was down. */
const TTL_GRACE_MS = 15_000
/**
 * The maximum delay before a check's first run after a restart. The delay is short because the saved status may be
 * outdated.
 */
const MAX_RESTORED_STAGGER_MS = 10_000
const UNVERIFIED: CheckResult = { status: 'critical', output: 'No result since the host or the agent was down' }

/** Holds the status of one check, and runs the timers that update the status. */
export class RunningCheck {
  readonly definition: Check
  /** Whether the check comes from the configuration, and not from a client. */
  readonly isConfigured: boolean
  readonly #host: CheckHost
  readonly #isRestored: boolean
  #latest: CheckResult
  #published: CheckResult
  #publishedAt = performance.now()
  #ttlEndsAt: number | undefined
  /**
   * Whether the current status was restored after an agent crash. A heartbeat or a successful probe replaces the
   * restored status.
   */
  #isFromCrash: boolean
  /** The number of consecutive successes. */
  #successes: number
  #failures: number
  readonly #cancel: Partial<Record<'run' | 'ttl' | 'output' | 'deregister', (() => void) | undefined>> = {}

  constructor(definition: Check, isConfigured: boolean, host: CheckHost, saved: SavedState | undefined) {
    const state = (saved ?? definition) as Partial<SavedState>
    const { status = 'critical', output = '', bootId = host.bootId, ttlEndsAt, listedUntil } = state
    // A saved status is stale once `listedUntil` has passed. TTL checks are exempt, because the agent cannot run them
    // itself. Their last report stays valid until its TTL ends, as in Consul.
    const isUnlisted = definition.type !== 'ttl' && (listedUntil ?? Infinity) <= monotonicMs()
    const isStale = bootId !== host.bootId || isUnlisted
    const hasExpired = definition.type === 'ttl' && (ttlEndsAt ?? Infinity) < monotonicMs()
    const lapsed = isStale ? UNVERIFIED : hasExpired ? this.#expired(output) : undefined
    this.definition = definition
    this.isConfigured = isConfigured
    this.#host = host
    this.#isRestored = saved !== undefined
    this.#latest = this.#published = (status !== 'critical' && lapsed) || { status, output }
    this.#ttlEndsAt = isStale ? undefined : ttlEndsAt
    this.#isFromCrash = state.bootId !== undefined && listedUntil === undefined
    this.#successes = this.#failures = this.#isRestored && !isStale ? 0 : Infinity
  }

  /** The check as it is published in the catalog. */
  get published(): HealthCheck {
    const { id, name, notes = '', type } = this.definition
    return { id, name, notes, type, ...this.#published }
  }

  /** The check with its latest output. */
  get local(): LocalCheck {
    const { serviceId, intervalMs, timeoutMs } = this.definition
    return { ...this.published, ...this.#latest, serviceId, intervalMs, timeoutMs }
  }

  get saved(): SavedState {
    return { ...this.#published, bootId: this.#host.bootId, ttlEndsAt: this.#ttlEndsAt }
  }

  start(staggerMs: number = this.#isRestored ? MAX_RESTORED_STAGGER_MS : Infinity): void {
    const { definition } = this
    const { type } = definition
    const { scheduler, nodeName, catalog } = this.#host
    this.#restartTimers()
    if (type === 'alias') this.#cancel.run = followAlias(definition, nodeName, catalog, (result) => this.#set(result))
    else if (type === 'script' && !this.#host.mayRunScript(this))
      this.#set({ status: 'critical', output: 'Script checks are disabled on this agent' }, true)
    else if (type !== 'ttl' && type !== 'maintenance')
      this.#cancel.run = scheduler.start(definition, staggerMs, (result) => this.#count(result))
  }

  /**
   * Discards a status that was saved before an agent crash, because the service may have crashed too. The check is set
   * to critical and restarted.
   */
  discardCrashedStatus(): void {
    if (!this.#isFromCrash || this.#latest.status === 'critical') return
    this.#cancel.run?.()
    this.#successes = this.#failures = Infinity
    this.#set(UNVERIFIED)
    this.start(0)
  }

  /** Restarts the TTL and deregistration timers. Called when a client registers the check again. */
  renew(): void {
    this.#ttlEndsAt = undefined
    this.#restartTimers()
  }

  /** Sets the status of a TTL check. */
  heartbeat(result: CheckResult): void {
    this.#ttlEndsAt = undefined
    this.#isFromCrash = false
    this.#restartTtl()
    this.#set(result)
  }

  stop(): void {
    for (const cancel of Object.values(this.#cancel)) cancel?.()
  }

  #restartTimers(): void {
    this.#restartTtl()
    this.#restartDeregistration()
  }

  /**
   * Restarts the TTL timer, but keeps an existing `#ttlEndsAt`. If that deadline moved, repeated agent restarts could
   * keep a check passing without any heartbeat.
   */
  #restartTtl(): void {
    const { ttlMs } = this.definition
    this.#cancel.ttl?.()
    this.#ttlEndsAt = ttlMs ? (this.#ttlEndsAt ?? monotonicMs() + ttlMs) : undefined
    if (!ttlMs) return
    const remainingMs = Math.max(0, (this.#ttlEndsAt ?? 0) - monotonicMs())
    this.#cancel.ttl = setDeadline(Math.min(ttlMs, remainingMs + TTL_GRACE_MS), () =>
      this.#set(this.#expired(this.#latest.output), true),
    )
  }

  #expired(output: string): CheckResult {
    const text = output.startsWith('TTL expired')
      ? output
      : `TTL expired${output && ` (last output before timeout follows): ${output}`}`
    return { status: 'critical', output: truncate(text, MAX_OUTPUT_BYTES) }
  }

  #restartDeregistration(): void {
    const { deregisterCriticalServiceAfterMs: afterMs, serviceId } = this.definition
    this.#cancel.deregister?.()
    if (!afterMs || !serviceId || this.#latest.status !== 'critical') return
    this.#cancel.deregister = setDeadline(Math.max(MIN_DEREGISTER_MS, afterMs), () =>
      this.#host.deregisterService(this),
    )
  }

  /** Applies the check's thresholds to a probe result. */
  #count(result: CheckResult): void {
    const { successBeforePassing = 1, failuresBeforeCritical = 1, failuresBeforeWarning } = this.definition
    const hasFailed = result.status === 'critical'
    this.#isFromCrash &&= hasFailed
    this.#successes = hasFailed ? 0 : this.#successes + 1
    this.#failures = hasFailed ? this.#failures + 1 : 0
    const isDecided = hasFailed ? this.#failures >= failuresBeforeCritical : this.#successes >= successBeforePassing
    if (isDecided || result.status === this.#latest.status) this.#set(result)
    else if (hasFailed && this.#failures >= (failuresBeforeWarning || Infinity))
      this.#set({ ...result, status: 'warning' })
  }

  /**
   * Records a check result. A status change is published immediately. If only the output changes, it is published at
   * most once per update interval.
   */
  #set({ status, output }: CheckResult, isUrgent = false): void {
    const maxBytes = Math.min(this.definition.outputMaxSize || MAX_OUTPUT_BYTES, MAX_OUTPUT_BYTES)
    const hasChanged = status !== this.#latest.status
    this.#latest = { status, output: truncate(output, maxBytes) }
    if (hasChanged) this.#restartDeregistration()
    else if (this.#latest.output === this.#published.output) return
    const { output: shown } = this.#published
    const isFirstOutput = shown === UNVERIFIED.output || (this.definition.type !== 'ttl' && shown === '')
    const waitMs = this.#publishedAt + this.#host.updateIntervalMs - performance.now()
    if (hasChanged || isUrgent || isFirstOutput || waitMs <= 0) this.#publish()
    else this.#cancel.output ??= setDeadline(waitMs, () => this.#publish())
  }

  #publish(): void {
    const previous = this.#published.status
    this.#cancel.output?.()
    this.#cancel.output = undefined
    this.#published = this.#latest
    this.#publishedAt = performance.now()
    this.#host.publish(this, previous)
  }
}
