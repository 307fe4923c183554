import { LOG10_E, numbers, type OptionTable, resolveOptions } from 'hearsay-common'
import type { AccrualDetector } from './accrual-detector.ts'
import { ArrivalTracker } from './arrival-tracker.ts'
import { ArrivalWindow } from './arrival-window.ts'
import { POSITIVE_MS, SIZE, THRESHOLD } from './limits.ts'

/**
 * Options for {@link CassandraPhiAccrual}. The defaults are those of Cassandra (FailureDetector.java, Gossiper.java).
 */
export interface CassandraPhiOptions {
  /** The φ above which the peer counts as failed (`phi_convict_threshold`). Default: 8. */
  readonly threshold: number
  /** The number of intervals in the sampling window (`SAMPLE_SIZE`). Default: 1000. */
  readonly windowSize: number
  /** The initial estimate of the interval, in milliseconds. Default: 2000, two rounds of Cassandra's gossip. */
  readonly firstIntervalMs: number
  /**
   * The longest interval that is recorded as a sample, in milliseconds (`MAX_INTERVAL`). Default: 2000, the same as the
   * initial estimate.
   */
  readonly maxIntervalMs: number
  /**
   * The longest normal gap between two `isAvailable()` calls, in milliseconds (`MAX_LOCAL_PAUSE`). After a longer gap,
   * the detector assumes that the local process was paused. The detector then reports no failures for the next
   * `maxLocalPauseMs` milliseconds. A value of 0 or `Infinity` disables pause detection. Default: 5000.
   */
  readonly maxLocalPauseMs: number
}

const OPTIONS: OptionTable<CassandraPhiOptions> = {
  threshold: [8, THRESHOLD],
  windowSize: [1000, SIZE],
  firstIntervalMs: [2000, POSITIVE_MS],
  maxIntervalMs: [2000, numbers(0)],
  maxLocalPauseMs: [5000, numbers(0)],
}

/**
 * A lower bound for the mean interval. It prevents division by zero when all heartbeats arrive at once. Cassandra has
 * no such bound.
 */
const MIN_MEAN_MS = 1e-3

/**
 * Cassandra's φ accrual detector. It models intervals as exponentially distributed, so φ is proportional to the time
 * since the last heartbeat, divided by the mean interval. This detector tolerates far longer silences than a detector
 * that assumes a normal distribution. The default threshold allows a silence of 18.4 mean intervals.
 *
 * @example
 * const detector = new CassandraPhiAccrual()
 * detector.heartbeat(performance.now())
 * console.log(detector.phi(performance.now()))
 */
export class CassandraPhiAccrual implements AccrualDetector {
  readonly #options: CassandraPhiOptions
  readonly #arrivals = new ArrivalTracker()
  readonly #window: ArrivalWindow
  readonly #guard: LocalPauseGuard

  /** @throws {HearsayError} `ERR_BAD_OPTION` if an option is invalid. */
  constructor(options: Partial<CassandraPhiOptions> = {}) {
    this.#options = resolveOptions<CassandraPhiOptions>('CassandraPhiAccrual', options, OPTIONS)
    this.#window = new ArrivalWindow(this.#options.windowSize)
    this.#guard = new LocalPauseGuard(this.#options.maxLocalPauseMs)
  }

  get hasStarted(): boolean {
    return this.#arrivals.hasStarted
  }

  get threshold(): number {
    return this.#options.threshold
  }

  heartbeat(now: number): void {
    const isFirst = !this.hasStarted
    const interval = this.#arrivals.arrive(now)
    if (isFirst) this.#window.add(this.#options.firstIntervalMs)
    else if (interval !== undefined && interval <= this.#options.maxIntervalMs) this.#window.add(interval)
  }

  /** Returns -log10 of the exponential tail: {@link ratio} times Cassandra's `PHI_FACTOR`. */
  phi(now: number): number {
    return LOG10_E * this.ratio(now)
  }

  /**
   * Returns the time since the last heartbeat, divided by the mean interval. Current versions of Cassandra call this
   * ratio φ.
   */
  ratio(now: number): number {
    return this.#arrivals.silence(now) / Math.max(MIN_MEAN_MS, this.#window.mean)
  }

  /**
   * Returns whether the peer counts as alive. Call it regularly: a long gap between calls is treated as a local pause.
   */
  isAvailable(now: number): boolean {
    return this.#guard.shouldSuppress(now) || this.phi(now) <= this.#options.threshold
  }

  resume(now: number): void {
    this.#arrivals.resume(now)
    this.#guard.pausedUntil(now)
  }
}

/**
 * Suppresses failure reports after a local pause, which is detected as a long gap between checks. Source: Cassandra's
 * FailureDetector.java (`MAX_LOCAL_PAUSE`).
 */
class LocalPauseGuard {
  readonly #maxPauseMs: number
  #checkedAt = Number.NaN
  #pauseEndedAt = Number.NEGATIVE_INFINITY

  /** @param maxPauseMs - 0 or `Infinity` disables the guard. */
  constructor(maxPauseMs: number) {
    this.#maxPauseMs = maxPauseMs
  }

  /**
   * Returns whether failure reports should be suppressed. They are suppressed for `maxPauseMs` after this process
   * resumes from a pause.
   */
  shouldSuppress(now: number): boolean {
    const gap = now - this.#checkedAt
    this.#checkedAt = now
    if (gap > this.#maxPauseMs) this.#pauseEndedAt = now
    return now - this.#pauseEndedAt < this.#maxPauseMs
  }

  /** Records that a local pause ended at `now`. The caller detects such pauses. */
  pausedUntil(now: number): void {
    if (this.#maxPauseMs < Number.POSITIVE_INFINITY) this.#pauseEndedAt = now
  }
}
