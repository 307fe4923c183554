import { randomInt } from 'hearsay-common'

/**
 * Rapid's two thresholds for failure reports. A process with at least `high` reports is "stable". A process with at
 * least `low` but fewer than `high` reports is "unstable".
 */
export interface Watermarks {
  readonly high: number
  readonly low: number
}

/** A failure scenario. The experiment delivers the scenario's alerts in random orders. */
export interface ConflictSetup {
  /** The number of failed processes (F in the Rapid paper). */
  readonly failures: number
  /**
   * The number of observers per process (K in the Rapid paper). Each observer sends one alert when the process fails.
   */
  readonly observers: number
  readonly watermarks: readonly Watermarks[]
}

/**
 * Delivers failure alerts in `orders` random orders, and counts the conflicts for each pair of watermarks. A conflict
 * occurs when the receiver first proposes to remove only some of the failed processes (Rapid paper, section 8.2).
 *
 * The receiver makes its proposal when two conditions hold: some failed process has `high` reports, and no failed
 * process has a report count in the range [`low`, `high`).
 */
export function countConflicts(setup: ConflictSetup, orders: number, random: () => number): number[] {
  const alerts = alertsOf(setup)
  const detectors = setup.watermarks.map((marks) => new CutDetector(marks, setup.failures))
  const reports = new Uint8Array(setup.failures)
  for (let order = 0; order < orders; order++) {
    reports.fill(0)
    for (const detector of detectors) detector.reset()
    deliverAll(alerts, reports, detectors, random)
  }
  return detectors.map((detector) => detector.conflicts)
}

/** Delivers the alerts in one random order. */
function deliverAll(
  alerts: Uint8Array,
  reports: Uint8Array,
  detectors: readonly CutDetector[],
  random: () => number,
): void {
  for (let left = alerts.length; left > 0; left--) {
    const index = randomInt(random, left)
    const subject = alerts[index] as number
    alerts[index] = alerts[left - 1] as number
    alerts[left - 1] = subject
    const count = (reports[subject] as number) + 1
    reports[subject] = count
    for (const detector of detectors) detector.onReport(count)
  }
}

function alertsOf({ failures, observers }: ConflictSetup): Uint8Array {
  return Uint8Array.from({ length: failures * observers }, (_, i) => Math.floor(i / observers))
}

/** Rapid's cut detection at one process, for one pair of watermarks. */
class CutDetector {
  /**
   * The number of alert orderings that caused a conflict. In a conflict, the first proposed membership change omits a
   * failed process.
   */
  conflicts = 0
  readonly #high: number
  readonly #low: number
  readonly #failures: number
  #stable = 0
  #unstable = 0
  #hasProposed = false

  constructor({ high, low }: Watermarks, failures: number) {
    this.#high = high
    this.#low = low
    this.#failures = failures
  }

  reset(): void {
    this.#stable = 0
    this.#unstable = 0
    this.#hasProposed = false
  }

  /** Handles a failure report. `count` is the number of reports about the same process, including this one. */
  onReport(count: number): void {
    if (this.#hasProposed) return
    if (count === this.#low) this.#unstable++
    if (count === this.#high) {
      this.#unstable--
      this.#stable++
    }
    if (this.#stable === 0 || this.#unstable > 0) return
    this.#hasProposed = true
    if (this.#stable < this.#failures) this.conflicts++
  }
}
