import type { TimerId } from '../../../core/env.ts'
import { dynamicSuspicionMs } from './formulas.ts'

/** One running suspicion: who has confirmed it, and how long the suspect still has. */
export class Suspicion {
  /** The pending verdict; kept here so that whoever ends the suspicion can clear it. */
  timer: TimerId = 0
  /** Whether the suspect has been told that its time is nearly over. */
  isCalled = false
  /** The pending last look at the suspect's host; 0 if there is none. */
  lookTimer: TimerId = 0
  readonly #k: number
  readonly #minMs: number
  readonly #maxMs: number
  readonly #startedAt: number
  readonly #accuser: string
  // Names lie in the suspicion itself as far as memberlist's settings need them: a large simulation has millions of
  // suspicions, and would wait for memory twice more with each list.
  #confirmations = 0
  #firstConfirmer: string | undefined
  #laterConfirmers: string[] | undefined
  /** Two witnesses are passed on, and decide. Who else was refused does not matter any more. */
  #firstWitness: string | undefined
  #secondWitness: string | undefined
  #provenMs: number | undefined

  /** @param k confirmations after which the least time counts */
  constructor(accuser: string, startedAt: number, k: number, minMs: number, maxMs: number) {
    this.#accuser = accuser
    this.#startedAt = startedAt
    this.#k = k
    this.#minMs = minMs
    this.#maxMs = maxMs
  }

  /** Confirmations that would still shorten it. */
  get missing(): number {
    return this.#k - this.#confirmations
  }

  /** Whether nothing that anybody else says of the suspect matters any more: most of what comes in. */
  get isSettled(): boolean {
    return this.missing <= 0 && this.#secondWitness !== undefined
  }

  /** Counts an independent accusation. @returns whether it was new and still needed */
  confirm(from: string): boolean {
    if (this.missing <= 0 || from === this.#accuser || from === this.#firstConfirmer) return false
    if (this.#laterConfirmers?.includes(from)) return false
    this.#confirmations++
    if (this.#firstConfirmer === undefined) this.#firstConfirmer = from
    else if (this.missing > 0) (this.#laterConfirmers ??= []).push(from) // after the last nobody is compared
    return true
  }

  /** Counts somebody whom the suspect's host has refused. @returns whether it is new */
  addWitness(from: string): boolean {
    if (this.#secondWitness !== undefined || from === this.#firstWitness) return false
    if (this.#firstWitness === undefined) this.#firstWitness = from
    else this.#secondWitness = from
    return true
  }

  /** Whether `self` was refused, and somebody else too if there is anybody else. */
  isWitnessed(self: string, others: number): boolean {
    if (self === this.#secondWitness) return true
    return self === this.#firstWitness && (this.#secondWitness !== undefined || others === 0)
  }

  /** The process is gone for all that we can find out: the suspect has only so long in all. */
  prove(totalMs: number): void {
    this.#provenMs = totalMs
  }

  /** Milliseconds until the verdict; 0 or less means now. */
  remainingMs(now: number): number {
    const total = dynamicSuspicionMs(this.#confirmations, this.#k, this.#minMs, this.#maxMs)
    return Math.min(total, this.#provenMs ?? total) - this.elapsedMs(now)
  }

  elapsedMs(now: number): number {
    return now - this.#startedAt
  }
}
