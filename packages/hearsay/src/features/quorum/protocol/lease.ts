import { invariant } from '../../../core/invariant.ts'
import type { QuorumOwner } from './context.ts'
import type { Round } from './round.ts'

/** A timer for less than this would fire before a virtual clock has advanced, and so be set again forever. */
const ROUNDING_MS = 0.002

/**
 * The states of a lease.
 *
 * - `none`: the process must not serve.
 * - `held`: it may serve until the time of its last answered round has run out.
 * - `standing`: it is the only member, so it may serve without renewals.
 */
export type LeaseState = 'none' | 'held' | 'standing'

type Clocks = Pick<QuorumOwner, 'leaseMs' | 'elapsed' | 'wallClock'>

/** This process's lease. A process that needs none still learns from its rounds whether it reaches a quorum. */
export class Lease {
  /** The number of the latest roster in which more than half of the voters have granted this process a lease, or 0. */
  grantedIn = 0
  readonly #owner: Clocks
  /** It stays `held` from the end of the time until {@link expire}. Read {@link state} instead. */
  #state: LeaseState = 'none'
  /** The latest round that a quorum has answered. It is set in every state but `none`, and its number never decreases. */
  #granted: Pick<Round, 'number' | 'sentAt' | 'wallSentAt'> | undefined
  /** Increases with each transition from `none` to `held`. */
  #term = 0
  /** The lowest round that counts as a census. It is undefined once such a census is complete. */
  #censusFrom: number | undefined = 0

  constructor(owner: Clocks) {
    this.#owner = owner
  }

  get state(): LeaseState {
    return this.isOverdue ? 'none' : this.#state
  }

  /** Whether the time has run out, and {@link expire} has not been called yet. */
  get isOverdue(): boolean {
    return this.#state === 'held' && this.remainingMs <= 0
  }

  /** The time for which the last quorum of answers still counts, in milliseconds. */
  get remainingMs(): number {
    if (this.#state === 'standing') return Number.POSITIVE_INFINITY
    return this.#granted === undefined ? 0 : this.remainingOf(this.#granted)
  }

  /** The time since the last round that a quorum of the present voters has answered, in milliseconds. */
  get ageMs(): number {
    return this.#granted === undefined ? Number.POSITIVE_INFINITY : Math.max(0, this.#owner.leaseMs - this.remainingMs)
  }

  /** Numbers the unbroken periods with a lease. It is 0 in the state `none`. */
  get term(): number {
    return this.state === 'none' ? 0 : this.#term
  }

  get knowsAllHolders(): boolean {
    return this.state !== 'none' && this.#censusFrom === undefined
  }

  remainingOf({ sentAt, wallSentAt }: Pick<Round, 'sentAt' | 'wallSentAt'>): number {
    const owner = this.#owner
    const leftMs = owner.leaseMs - Math.max(owner.elapsed() - sentAt, owner.wallClock() - wallSentAt)
    return Math.abs(leftMs) < ROUNDING_MS ? 0 : leftMs
  }

  /**
   * A quorum has answered a round. The lease becomes `held` if the round has asked for it, and otherwise `none`.
   * @returns False if that round, or a later one, was answered before.
   */
  grant(round: Round, isHeld: boolean): boolean {
    if (round.number <= (this.#granted?.number ?? 0)) return false
    const isNewTerm = isHeld && this.state === 'none'
    if (isNewTerm) {
      this.#term++
      this.#censusFrom = Math.max(this.#censusFrom ?? 0, round.number)
    }
    this.#granted = round
    if (isNewTerm || !isHeld) this.#state = isHeld ? 'held' : 'none'
    return true
  }

  /** From `held` to `standing`: the voter has stored a lease without an end. */
  stand(): void {
    invariant(this.#state !== 'none', 'only a lease that is held can stand')
    this.#state = 'standing'
  }

  /** From `standing` to `held`: the time runs from now on. */
  run(): void {
    const owner = this.#owner
    if (this.#state !== 'standing') return
    this.#granted = { number: this.#granted?.number ?? 0, sentAt: owner.elapsed(), wallSentAt: owner.wallClock() }
    this.#state = 'held'
  }

  /** From `held` to `none`, if the time has run out. */
  expire(): void {
    if (this.isOverdue) this.#state = 'none'
  }

  /** From any state to `none`. */
  release(): void {
    this.run()
    this.#state = 'none'
  }

  /** From any state to `none`, because this process now has other voters, which have granted it nothing. */
  forget(): void {
    this.#state = 'none'
    this.#granted = undefined
    this.grantedIn = 0
  }

  /** Call it when a quorum has listed no lease of a process that is neither live nor known to have exited. */
  onCensus({ number }: Round): void {
    const isRecent = number >= (this.#censusFrom ?? Number.POSITIVE_INFINITY)
    if (this.state !== 'none' && isRecent) this.#censusFrom = undefined
  }

  /** Asks for a census in the given round or a later one, because a member that is gone may still hold a lease. */
  doubt(round: number): void {
    this.#censusFrom = round
  }
}
