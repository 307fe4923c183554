import type { MemberChange, HandlerEvent } from './handler-event.ts'

/** The maximum number of queued events per handler. It is large enough to hold the events of a mass failure. */
const MAX_QUEUED = 10_000

/**
 * The events that wait while a handler is running.
 *
 * If a member changes again, the new change replaces the queued one. A coalescible user event replaces a queued one
 * with the same name. Member changes of the same type share one handler run.
 */
export class HandlerQueue {
  readonly #capacity: number
  /** The queued events, in order of arrival. */
  readonly #waiting = new Map<string, HandlerEvent>()
  #nextId = 0
  #dropped = 0

  constructor(capacity: number = MAX_QUEUED) {
    this.#capacity = capacity
  }

  get length(): number {
    return this.#waiting.size
  }

  /** The number of events dropped because the queue was full. */
  get dropped(): number {
    return this.#dropped
  }

  /**
   * Queues an event.
   * @param isWanted - Whether the handler wants the event. An unwanted member event is not queued, but it still cancels
   *   any event already queued for that member.
   */
  push(trigger: HandlerEvent, isWanted: boolean): void {
    const key = this.#coalescingKey(trigger)
    if (!isWanted) return void this.#waiting.delete(key)
    this.#waiting.set(key, trigger)
    if (this.#waiting.size <= this.#capacity) return
    this.#waiting.delete(this.#leastImportant())
    this.#dropped++
  }

  /**
   * Returns the key of the event to drop when the queue is full. Prefers the oldest user event or query, so that a
   * flood of those cannot hide a member's failure.
   */
  #leastImportant(): string {
    for (const [key, waiting] of this.#waiting) if (!('members' in waiting)) return key
    return this.#waiting.keys().next().value ?? ''
  }

  /**
   * Removes and returns the oldest event. If that event is a member change, the result also includes all other queued
   * changes of the same type.
   */
  shift(): HandlerEvent | undefined {
    const [first] = this.#waiting
    if (first === undefined) return undefined
    const [key, oldest] = first
    if ('members' in oldest) return this.#takeAll(oldest.event)
    this.#waiting.delete(key)
    return oldest
  }

  #takeAll(event: MemberChange['event']): MemberChange {
    const members: MemberChange['members'][number][] = []
    for (const [key, waiting] of this.#waiting) {
      if (waiting.event !== event) continue
      members.push(...waiting.members)
      this.#waiting.delete(key)
    }
    return { event, members }
  }

  #coalescingKey(trigger: HandlerEvent): string {
    if ('members' in trigger) return `member ${trigger.members[0]?.name}`
    if (trigger.event === 'user' && trigger.user.coalesce) return `user ${trigger.user.name}`
    return `${this.#nextId++}`
  }
}
