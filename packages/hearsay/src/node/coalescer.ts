import type { Member, NodeEvent, UserEventDelivery } from './api.ts'

const CHANGES = ['join', 'leave', 'fail', 'update', 'reap'] as const
/** What may happen to members. */
export type MemberChange = (typeof CHANGES)[number]
type MemberEvent = Extract<NodeEvent, { readonly type: MemberChange }>

/** Members to whom the same has happened. */
export interface MembersEvent {
  readonly type: MemberChange
  /** When it was told of the last of them. */
  readonly at: number
  readonly members: readonly Member[]
}

/** An event as handlers get it: those of members together, all others as they are. */
export type CoalescedEvent = MembersEvent | Exclude<NodeEvent, MemberEvent>

/** For how long events wait for others like them. */
export interface CoalescePeriods {
  /** From the first on at most, ms. */
  readonly maxMs: number
  /** After the last, ms. */
  readonly quietMs: number
}

/** Those of Serf's agent. */
export const COALESCE_DEFAULTS: CoalescePeriods = { maxMs: 3000, quietMs: 1000 }

/** Calls back once after a time. @returns what cancels it */
export type Later = (delayMs: number, action: () => void) => () => void

/** Events of one kind that wait, and the two timers that end that. */
class Window {
  readonly #periods: CoalescePeriods
  readonly #later: Later
  readonly #flush: () => void
  #cancelMost: (() => void) | undefined
  #cancelQuiet: () => void = () => {}

  constructor(periods: CoalescePeriods, later: Later, flush: () => void) {
    this.#periods = periods
    this.#later = later
    this.#flush = flush
  }

  /** One more waits. */
  touch(): void {
    this.#cancelMost ??= this.#later(this.#periods.maxMs, () => this.end())
    this.#cancelQuiet()
    this.#cancelQuiet = this.#later(this.#periods.quietMs, () => this.end())
  }

  end(): void {
    this.#cancelMost?.()
    this.#cancelMost = undefined
    this.#cancelQuiet()
    this.#flush()
  }
}

/**
 * Merges events before handlers see them, as Serf's agent does: of a member only the last change counts, and nothing at
 * all if that is what was told last; of user events that allow it, those of a name with the latest Lamport time. Whoever
 * starts a program for each event is thereby spared hundreds of them when a cluster changes. All other events pass at once.
 */
export class Coalescer {
  readonly #deliver: (event: CoalescedEvent) => void
  readonly #changed = new Map<string, MemberEvent>()
  /** What was told last of each member. */
  readonly #told = new Map<string, MemberChange>()
  readonly #latest = new Map<string, { readonly at: number; readonly event: UserEventDelivery }[]>()
  readonly #members: Window
  readonly #events: Window

  constructor(deliver: (event: CoalescedEvent) => void, later: Later, periods: CoalescePeriods = COALESCE_DEFAULTS) {
    this.#deliver = deliver
    this.#members = new Window(periods, later, () => this.#flushMembers())
    this.#events = new Window(periods, later, () => this.#flushEvents())
  }

  take(event: NodeEvent): void {
    if (isMemberEvent(event)) {
      this.#changed.set(event.member.name, event)
      this.#members.touch()
    } else if (event.type === 'event' && event.event.coalesce) {
      this.#keepLatest(event)
      this.#events.touch()
    } else this.#deliver(event)
  }

  /** Delivers at once what waits: nothing more will come. */
  end(): void {
    this.#members.end()
    this.#events.end()
  }

  /** Events of one Lamport time know nothing of each other, so none replaces the other. */
  #keepLatest({ at, event }: { readonly at: number; readonly event: UserEventDelivery }): void {
    const known = this.#latest.get(event.name)
    const ltime = known?.[0]?.event.ltime ?? -1
    if (event.ltime > ltime) this.#latest.set(event.name, [{ at, event }])
    else if (event.ltime === ltime) known?.push({ at, event })
  }

  #flushMembers(): void {
    const news = [...this.#changed.values()].filter(
      ({ type, member }) => type === 'update' || this.#told.get(member.name) !== type,
    )
    this.#changed.clear()
    for (const type of CHANGES) {
      const same = news.filter((event) => event.type === type)
      for (const { member } of same) this.#remember(member.name, type)
      const at = same.at(-1)?.at
      if (at !== undefined) this.#deliver({ type, at, members: same.map(({ member }) => member) })
    }
  }

  /** Who is forgotten by all need not be remembered here. */
  #remember(name: string, type: MemberChange): void {
    if (type === 'reap') this.#told.delete(name)
    else this.#told.set(name, type)
  }

  #flushEvents(): void {
    const events = [...this.#latest.values()].flat()
    this.#latest.clear()
    for (const { at, event } of events) this.#deliver({ type: 'event', at, event })
  }
}

function isMemberEvent(event: NodeEvent): event is MemberEvent {
  return CHANGES.some((type) => type === event.type)
}
