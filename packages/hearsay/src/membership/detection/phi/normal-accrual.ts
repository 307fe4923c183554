import type { AccrualDetector } from './accrual-detector.ts'
import { ArrivalWindow } from './arrival-window.ts'
import { ArrivalTracker } from './arrival-tracker.ts'

/** Settings shared by the detectors that use a normal model. */
export interface NormalSettings {
  readonly threshold: number
  readonly windowSize: number
  readonly minDeviationMs: number
  readonly firstIntervalMs: number
}

/**
 * The base class for detectors that assume normally distributed intervals. The mean and variance come from the sample
 * window. Subclasses define the tail function, and choose which intervals to sample.
 */
export abstract class NormalAccrual implements AccrualDetector {
  readonly threshold: number
  readonly #settings: NormalSettings
  readonly #arrivals = new ArrivalTracker()
  readonly #window: ArrivalWindow

  constructor(settings: NormalSettings) {
    this.threshold = settings.threshold
    this.#settings = settings
    this.#window = new ArrivalWindow(settings.windowSize)
  }

  get hasStarted(): boolean {
    return this.#arrivals.hasStarted
  }

  heartbeat(now: number): void {
    const isFirst = !this.hasStarted
    const interval = this.#arrivals.arrive(now)
    if (isFirst) seedWindow(this.#window, this.#settings.firstIntervalMs)
    else if (interval !== undefined && this.shouldSample(interval)) this.#window.add(interval)
  }

  phi(now: number): number {
    return this.hasStarted ? this.phiAfter(this.#arrivals.silence(now)) : 0
  }

  isAvailable(now: number): boolean {
    return this.phi(now) < this.threshold
  }

  resume(now: number): void {
    this.#arrivals.resume(now)
  }

  /** Returns φ after `silenceMs` milliseconds of silence. */
  protected phiAfter(silenceMs: number): number {
    const deviationMs = Math.max(this.#settings.minDeviationMs, Math.sqrt(this.#window.variance))
    return this.tail(silenceMs - this.#window.mean, deviationMs)
  }

  /** Returns -log10 of the probability that a heartbeat arrives more than `lateMs` after the mean. */
  protected abstract tail(lateMs: number, deviationMs: number): number

  /** Returns whether an interval should be added to the window. */
  protected abstract shouldSample(intervalMs: number): boolean
}

/** Adds two initial intervals to an empty window, as Akka does. They are about 75% and 125% of `estimateMs`. */
function seedWindow(window: ArrivalWindow, estimateMs: number): void {
  const quarter = Math.floor(estimateMs / 4)
  window.add(estimateMs - quarter)
  window.add(estimateMs + quarter)
}
