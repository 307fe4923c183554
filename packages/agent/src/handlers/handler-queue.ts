import type { MemberChange, Occurrence } from './occurrence.ts'

/** What waits for one handler at most. Our choice: a cluster of this size may fail at once. */
const MAX_WAITING = 10_000

/**
 * What waits while a handler is at work. Of a member only the latest change does, and of user events that may be coalesced
 * the latest of a name; members to whom the same happened are then told together. So news that come in crowds make few runs.
 */
export class HandlerQueue {
  readonly #most: number
  /** In the order in which they came. What replaces another takes its place. */
  readonly #waiting = new Map<string, Occurrence>()
  #arrivals = 0
  #dropped = 0

  constructor(most: number = MAX_WAITING) {
    this.#most = most
  }

  get length(): number {
    return this.#waiting.size
  }

  /** How many gave way to later ones because too much waited. */
  get dropped(): number {
    return this.#dropped
  }

  /** @param isWanted a change that is not for the handler still makes an earlier one of the member obsolete */
  push(occurrence: Occurrence, isWanted: boolean): void {
    const key = this.#keyOf(occurrence)
    if (!isWanted) return void this.#waiting.delete(key)
    this.#waiting.set(key, occurrence)
    if (this.#waiting.size <= this.#most) return
    const [oldest = ''] = this.#waiting.keys()
    this.#waiting.delete(oldest)
    this.#dropped++
  }

  /** The oldest, with all that can be told in the same run. */
  shift(): Occurrence | undefined {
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

  #keyOf(occurrence: Occurrence): string {
    if ('members' in occurrence) return `member ${occurrence.members[0]?.name}`
    if (occurrence.event === 'user' && occurrence.user.coalesce) return `user ${occurrence.user.name}`
    return `${this.#arrivals++}`
  }
}
