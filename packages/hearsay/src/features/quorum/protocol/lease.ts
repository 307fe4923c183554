import { invariant } from '../../../core/invariant.ts'
import type { QuorumOwner } from './context.ts'
import type { Round } from './round.ts'

/** A timer for less than this would fire before a virtual clock has advanced, and so be set again forever. */
const ROUNDING_MS = 0.002

/** This process's lease. A process that needs none still learns from its rounds whether it reaches a quorum. */
export class Lease {
  /** The number of the latest roster in which more than half of the voters have granted this process a lease. */
  grantedIn = 0
  readonly #owner: Pick<QuorumOwner, 'leaseMs' | 'elapsed' | 'wallClock'>
  #granted: Pick<Round, 'number' | 'sentAt' | 'wallSentAt'> | undefined
  #isHeld = false
  #isStanding = false
  #term = 0
  /** The lowest round that counts as a census. Undefined if this process needs none. */
  #censusFrom: number | undefined = 0

  constructor(owner: Pick<QuorumOwner, 'leaseMs' | 'elapsed' | 'wallClock'>) {
    this.#owner = owner
  }

  /** The time for which the last quorum of answers still counts, in milliseconds. */
  get remainingMs(): number {
    if (this.#isStanding) return Number.POSITIVE_INFINITY
    return this.#granted === undefined ? 0 : this.remainingOf(this.#granted)
  }

  get term(): number {
    if (this.#isHeld && this.remainingMs <= 0) this.release()
    return this.#isHeld ? this.#term : 0
  }

  get knowsAllHolders(): boolean {
    return this.term > 0 && this.#censusFrom === undefined
  }

  /** Whether the lease needs no renewals. */
  get isStanding(): boolean {
    return this.#isStanding
  }

  /** Stops the lease from running, or lets it run from now on. */
  stand(isStanding: boolean): void {
    const owner = this.#owner
    invariant(!isStanding || this.#isHeld, 'only a lease that is held can stand')
    if (this.#isStanding && !isStanding)
      this.#granted = { number: this.#granted?.number ?? 0, sentAt: owner.elapsed(), wallSentAt: owner.wallClock() }
    this.#isStanding = isStanding
  }

  remainingOf({ sentAt, wallSentAt }: Pick<Round, 'sentAt' | 'wallSentAt'>): number {
    const owner = this.#owner
    const leftMs = owner.leaseMs - Math.max(owner.elapsed() - sentAt, owner.wallClock() - wallSentAt)
    return Math.abs(leftMs) < ROUNDING_MS ? 0 : leftMs
  }

  /** Call it when a quorum has answered a round. Returns false if that round, or a later one, was answered before. */
  onGranted(round: Round, isHeld: boolean): boolean {
    if (round.number <= (this.#granted?.number ?? 0)) return false
    if (isHeld && this.term === 0) {
      this.#term++
      this.#censusFrom = Math.max(this.#censusFrom ?? 0, round.number)
    }
    this.#granted = round
    this.#isHeld = isHeld
    return true
  }

  /** Call it when a quorum has listed no lease of a process that is neither live nor known to have exited. */
  onCensus({ number }: Round): void {
    if (this.#isHeld && number >= (this.#censusFrom ?? Number.POSITIVE_INFINITY)) this.#censusFrom = undefined
  }

  /** Asks for a census in the given round or a later one, because a member that is gone may still hold a lease. */
  doubt(round: number): void {
    this.#censusFrom = round
  }

  release(): void {
    this.stand(false)
    this.#isHeld = false
  }
}
