import type { Env, PeerId } from '../../../core/env.ts'
import type { Event } from '../../../core/event.ts'
import type { Layer } from '../../../core/layer.ts'
import type { Membership, MembershipEvent } from '../../../core/ports.ts'
import { SWIM_TAGS } from '../../../core/tags.ts'
import type { ForeignState, UserData } from '../swim/messages.ts'
import { EntryTable } from './entry-table.ts'
import type { PartFormat, StateEntry, StatePart } from './state-entry.ts'
import { UnreadParts } from './unread-parts.ts'

/** Alertmanager's bound: what is longer is not gossiped, but sent to each member over a stream (half a packet of 1400). */
const MAX_GOSSIPED_BYTES = 700
/** An exchange of states takes 20 MiB; what is more than this would be lost to others. Our choice. */
const MAX_BYTES = 15 * 1024 * 1024
/** How often what has expired is forgotten, ms; Alertmanager's maintenance interval. */
const COLLECT_MS = 15 * 60_000
/** News of the application goes behind membership's own. */
const LANE = 1

/**
 * What the Alertmanagers of a cluster have in common: silences, and what has been notified. This node keeps it, gossips
 * what is news to it, and gives it to whoever exchanges states with it, as an Alertmanager does.
 */
export class SharedState implements Layer {
  readonly #env: Env
  readonly #membership: Membership
  readonly #format: PartFormat
  readonly #wallMs: () => number
  readonly #tables = new Map<string, EntryTable>()
  readonly #unread = new UnreadParts()

  /** @param wallMs the time of day, ms since 1970: by it entries expire */
  constructor(env: Env, membership: Membership, format: PartFormat, wallMs: () => number) {
    this.#env = env
    this.#membership = membership
    this.#format = format
    this.#wallMs = wallMs
    membership.provideState(() => this.#state())
  }

  start(): void {
    this.#env.setTimer(COLLECT_MS, 0, 0)
  }

  /** All that is known and has not expired. */
  parts(): readonly StatePart[] {
    const now = this.#wallMs()
    const read = [...this.#tables].map(([key, table]): StatePart => ({ key, entries: table.entries(now) }))
    return [...read, ...this.#unread.all]
  }

  /** The entries of one key. */
  entries(key: string): readonly StateEntry[] {
    return this.#tables.get(key)?.entries(this.#wallMs()) ?? []
  }

  /**
   * Merges a part of this node's own, and brings it to all members.
   * @returns whether it was news
   */
  share(part: StatePart): boolean {
    const news = this.#merge(part, this.#env.self)
    if (news === undefined) return false
    const message = this.#messageOf(news)
    if (message.payload.length <= MAX_GOSSIPED_BYTES) this.#membership.broadcast(message, LANE)
    else this.#tellOverStreams(message)
    return true
  }

  onMessage(): void {}

  onTimer(): void {
    for (const table of this.#tables.values()) table.collect(this.#wallMs())
    this.#env.setTimer(COLLECT_MS, 0, 0)
  }

  onEvent(event: Event): void {
    const fact = event as MembershipEvent
    if (fact.type !== 'user-data' && fact.type !== 'state') return
    const { from } = fact
    const onUnreadable = (reason: string): void => this.#refuse(from, reason)
    const parts =
      fact.type === 'user-data'
        ? this.#format.readPart(fact.payload, onUnreadable)
        : this.#format.readState((fact.state as ForeignState).payload, onUnreadable)
    for (const part of parts) this.#take(from, part)
  }

  /** What is too long to be gossiped was sent to all by who made it. */
  #take(from: PeerId, part: StatePart): void {
    const news = this.#merge(part, from)
    if (news === undefined) return
    const message = this.#messageOf(news)
    if (message.payload.length <= MAX_GOSSIPED_BYTES) this.#membership.broadcast(message, LANE)
  }

  /** @returns what of the part was news */
  #merge(part: StatePart, from: PeerId): StatePart | undefined {
    if ('data' in part) return this.#unread.add(part) ? part : undefined
    const { key } = part
    const table = this.#tables.get(key) ?? new EntryTable()
    this.#tables.set(key, table)
    const now = this.#wallMs()
    const merged = part.entries.map((entry) => table.merge(entry, now, this.#room()))
    if (merged.includes(undefined)) this.#refuse(from, `there is more of "${key}" than ${MAX_BYTES} bytes`)
    const entries = part.entries.filter((_entry, i) => merged[i] === true)
    return entries.length === 0 ? undefined : { key, entries }
  }

  #room(): number {
    let room = MAX_BYTES
    for (const table of this.#tables.values()) room -= table.bytes
    return room
  }

  #state(): ForeignState {
    return { tag: SWIM_TAGS.foreignState, payload: this.#format.writeState(this.parts()) }
  }

  #messageOf(part: StatePart): UserData {
    return { tag: SWIM_TAGS.userData, payload: this.#format.writePart(part) }
  }

  #tellOverStreams(message: UserData): void {
    for (const { node, peer, state } of this.#membership.members()) {
      const isThere = state === 'alive' || state === 'suspect'
      if (isThere && node !== this.#membership.node) this.#env.send(peer, message, 'stream')
    }
  }

  #refuse(from: PeerId, reason: string): void {
    this.#env.emit({ type: 'state-refused', from, reason } as MembershipEvent)
  }
}
