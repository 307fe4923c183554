import type { SerfEvent } from 'hearsay/unstable'

/** Tracks an event until every expected member has emitted it. */
export class PendingEvent {
  readonly #pending: Set<number>
  readonly #matches: (event: SerfEvent) => boolean
  #lastEmittedAt: number | undefined

  constructor(members: readonly number[], matches: (event: SerfEvent) => boolean) {
    this.#pending = new Set(members)
    this.#matches = matches
  }

  /** Whether all remaining members have emitted the event. */
  get isComplete(): boolean {
    return this.#pending.size === 0
  }

  /** The last time that any member emitted the event, in milliseconds. `undefined` if no member has emitted it. */
  get lastEmittedAt(): number | undefined {
    return this.#lastEmittedAt
  }

  /** @param at - The current time in milliseconds. */
  onEvent(member: number, event: SerfEvent, at: number): void {
    if (!this.#pending.has(member) || !this.#matches(event)) return
    this.#pending.delete(member)
    this.#lastEmittedAt = at
  }

  /** Stops waiting for a member that left or crashed. */
  forget(member: number): void {
    this.#pending.delete(member)
  }
}
