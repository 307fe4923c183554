/**
 * A φ accrual failure detector for one stream of heartbeats (Hayashibara, Défago, Yared and Katayama, "The φ accrual
 * failure detector", SRDS 2004).
 *
 * φ is the level of suspicion. 10^-φ is the estimated probability that a live peer would stay silent for as long as
 * this peer has. The application decides which φ to act on. Times are in milliseconds, from any monotonic clock.
 */
export interface AccrualDetector {
  /** Whether a heartbeat has arrived. Until then, φ is 0. */
  readonly hasStarted: boolean
  /** The φ at which {@link isAvailable} starts returning `false`. */
  readonly threshold: number
  /**
   * Records a heartbeat.
   * @throws {RangeError} If `now` is not finite.
   */
  heartbeat(now: number): void
  /** Returns the suspicion level, 0 or higher. Apart from rounding errors, it never decreases between heartbeats. */
  phi(now: number): number
  /** Returns whether the peer counts as alive at this detector's threshold. */
  isAvailable(now: number): boolean
  /**
   * Reports that the local process was paused until `now`. The peer's silence before `now` is ignored: it does not
   * raise φ or count as a heartbeat interval.
   * @throws {RangeError} If `now` is not finite.
   */
  resume(now: number): void
}
