import type { TimerId } from '../../core/env.ts'
import { dynamicSuspicionMs } from './formulas.ts'
import type { Dead } from './messages.ts'

/** The confirmations and the deadline of an active suspicion. */
export class Suspicion {
  /** This timer fires twice: first to send the suspect a last warning, then to end the suspicion at its deadline. */
  timer: TimerId = 0
  /** Whether this node has sent the suspect its last warning. */
  isNotified = false
  /** The timer that starts the final attempt to connect to the suspect, or 0 if no timer is set. */
  checkTimer: TimerId = 0
  /** The timer for polling the observers, or 0 if none is set. */
  pollTimer: TimerId = 0
  /**
   * When this node will ask the observers to vote on the suspect. `Infinity` if no vote is planned, or the vote has
   * already started.
   */
  pollAt: number = Number.POSITIVE_INFINITY
  /** Another member's verdict. It takes effect at the deadline, unless the suspect refutes it first. */
  verdict: Dead | undefined
  readonly #k: number
  readonly #minMs: number
  readonly #maxMs: number
  readonly #startedAt: number
  readonly accuser: string
  // The names needed with memberlist's default settings are stored inline. Large simulations hold millions of
  // suspicions, and each array would add two cache misses.
  #confirmations = 0
  #firstConfirmer: string | undefined
  #laterConfirmers: string[] | undefined
  /** The first member that reported a refused connection. */
  #firstWitness: string | undefined
  #secondWitness: string | undefined
  #timeoutCapMs: number | undefined
  #extendedMs = 0

  /** @param k - The number of confirmations that reduces the timeout to `minMs`. */
  constructor(accuser: string, startedAt: number, k: number, minMs: number, maxMs: number) {
    this.accuser = accuser
    this.#startedAt = startedAt
    this.#k = k
    this.#minMs = minMs
    this.#maxMs = maxMs
  }

  /** How many more confirmations can still shorten the timeout. */
  get missing(): number {
    return this.#k - this.#confirmations
  }

  /** Whether any member has reported that the suspect refused a connection. */
  get hasWitness(): boolean {
    return this.#firstWitness !== undefined
  }

  /**
   * Whether the suspicion has reached the maximum amount of evidence. If so, further `suspect` messages change nothing.
   */
  get isSettled(): boolean {
    return this.missing <= 0 && this.#secondWitness !== undefined
  }

  /**
   * Counts an independent confirmation. Returns false if it is a duplicate, or if the suspicion already has enough
   * confirmations.
   */
  confirm(from: string): boolean {
    if (this.missing <= 0 || from === this.accuser || from === this.#firstConfirmer) return false
    if (this.#laterConfirmers?.includes(from)) return false
    this.#confirmations++
    if (this.#firstConfirmer === undefined) this.#firstConfirmer = from
    else if (this.missing > 0) (this.#laterConfirmers ??= []).push(from) // the last confirmer is never compared
    return true
  }

  /**
   * Records that the member `from` tried to connect to the suspect and was refused. Returns whether `from` was counted
   * as a witness.
   */
  addWitness(from: string): boolean {
    if (this.#secondWitness !== undefined || from === this.#firstWitness) return false
    if (this.#firstWitness === undefined) this.#firstWitness = from
    else this.#secondWitness = from
    return true
  }

  /**
   * Returns whether the suspect has refused connections from both `self` and another member. If there are no other
   * members (`others` is 0), refusing `self` is enough.
   */
  isWitnessed(self: string, others: number): boolean {
    if (self === this.#secondWitness) return true
    return self === this.#firstWitness && (this.#secondWitness !== undefined || others === 0)
  }

  /** Caps the total timeout. Call it when the suspect's process is known to have exited, or a verdict has arrived. */
  capTimeout(totalMs: number): void {
    this.#timeoutCapMs = Math.min(totalMs, this.#timeoutCapMs ?? totalMs)
  }

  /**
   * Returns the milliseconds left in the grace period, which is `times` × the suspicion's maximum timeout. Returns 0 if
   * the timeout is capped.
   */
  graceMs(now: number, times: number): number {
    return this.#timeoutCapMs === undefined ? Math.floor(times * this.#maxMs - this.elapsedMs(now)) : 0
  }

  /** Moves the deadline to `ms` from now. */
  extend(now: number, ms: number): void {
    this.#extendedMs = this.elapsedMs(now) + ms
  }

  /** Returns the milliseconds until the deadline. 0 or less means that it has passed. */
  remainingMs(now: number): number {
    const total = Math.max(this.#extendedMs, dynamicSuspicionMs(this.#confirmations, this.#k, this.#minMs, this.#maxMs))
    return Math.min(total, this.#timeoutCapMs ?? total) - this.elapsedMs(now)
  }

  elapsedMs(now: number): number {
    return now - this.#startedAt
  }
}
