import {
  type Env,
  type Layer,
  type LayerEvent,
  type Membership,
  type MembershipEvent,
  type Message,
  type PeerId,
  USER_TAGS,
  type UserMessage,
} from 'hearsay/core'
import { EntryTable } from './entry-table.ts'
import { type PartFormat, type StateEntry, type StatePart, toMs } from './state-entry.ts'
import { OpaqueParts } from './opaque-parts.ts'

/**
 * The largest state that is gossiped. As in Alertmanager, this is half of a 1400-byte packet. Larger state is sent to
 * each member over a stream.
 */
const MAX_GOSSIPED_BYTES = 700
/** The size limit for the stored state, in bytes. Peers accept at most 20 MiB in a push-pull exchange. */
const MAX_BYTES = 15 * 1024 * 1024
/**
 * How far an update's timestamp may be ahead of this node's wall clock. Without this limit, an update dated far in the
 * future would override all later updates.
 */
const MAX_AHEAD_MS = 3_600_000
/** How often expired entries are removed, in milliseconds. This is Alertmanager's maintenance interval. */
const MAINTENANCE_INTERVAL_MS = 15 * 60_000
/** The broadcast queue lane for state updates. It has lower priority than membership updates. */
const LANE = 1

/** Emitted when some or all of a member's application state is rejected. */
export interface StateRejectedEvent extends LayerEvent {
  readonly type: 'state-refused'
  readonly from: PeerId
  readonly reason: string
}

/** Emitted when a merge has changed the state. */
export interface StateChangedEvent extends LayerEvent {
  readonly type: 'state-changed'
}

/** The events of {@link AlertmanagerState}. */
export type StateEvent = StateRejectedEvent | StateChangedEvent

/**
 * The replicated state of an Alertmanager cluster: silences and the notification log. Like an Alertmanager, the node
 * stores the state, gossips updates, and includes it in push-pull exchanges.
 */
export class AlertmanagerState implements Layer {
  readonly #env: Env<Message, StateEvent>
  readonly #membership: Membership
  readonly #format: PartFormat
  readonly #wallMs: () => number
  readonly #tables = new Map<string, EntryTable>()
  readonly #opaque = new OpaqueParts()

  /** @param wallMs - Returns the wall-clock time in milliseconds since the Unix epoch, used for expiry. */
  constructor(env: Env<Message, StateEvent>, membership: Membership, format: PartFormat, wallMs: () => number) {
    this.#env = env
    this.#membership = membership
    this.#format = format
    this.#wallMs = wallMs
    membership.provideState(() => this.#state())
  }

  start(): void {
    this.#env.setTimer(MAINTENANCE_INTERVAL_MS, 0, 0)
  }

  /** Returns all unexpired state. */
  parts(): readonly StatePart[] {
    const now = this.#wallMs()
    const read = [...this.#tables].map(([key, table]): StatePart => ({ key, entries: table.entries(now) }))
    return [...read, ...this.#opaque.all]
  }

  /** Returns the unexpired entries of one key. */
  entries(key: string): readonly StateEntry[] {
    return this.#tables.get(key)?.entries(this.#wallMs()) ?? []
  }

  /** Loads state that this node has saved. It is not gossiped, because each join exchanges the full state. */
  restore(parts: readonly StatePart[]): void {
    for (const part of parts) {
      if ('data' in part) this.#opaque.add(part)
      else for (const entry of part.entries) this.#table(part.key).merge(entry, this.#wallMs(), this.#freeBytes())
    }
  }

  /** Merges locally created state and sends it to all members. Returns whether anything changed. */
  share(part: StatePart): boolean {
    const update = this.#merge(part, this.#env.self)
    if (update === undefined) return false
    this.#env.emit({ type: 'state-changed' })
    const message = this.#toMessage(update)
    if (message.payload.length <= MAX_GOSSIPED_BYTES) this.#membership.broadcast(message, LANE)
    else this.#sendOverStreams(message)
    return true
  }

  onMessage(): void {}

  onTimer(): void {
    for (const table of this.#tables.values()) table.removeExpired(this.#wallMs())
    this.#env.setTimer(MAINTENANCE_INTERVAL_MS, 0, 0)
  }

  onEvent(event: LayerEvent): void {
    const membershipEvent = event as MembershipEvent
    if (membershipEvent.type !== 'user-data' && membershipEvent.type !== 'state') return
    const { from } = membershipEvent
    const onUnreadable = (reason: string): void => this.#reject(from, reason)
    const parts =
      membershipEvent.type === 'user-data'
        ? this.#format.readPart(membershipEvent.payload, onUnreadable)
        : this.#format.readState((membershipEvent.state as UserMessage).payload, onUnreadable)
    for (const part of parts) this.#onPart(from, part)
  }

  /**
   * Merges state received from a peer, and gossips small changes. Large changes need no gossip, because their author
   * sends them directly to every member.
   */
  #onPart(from: PeerId, part: StatePart): void {
    const update = this.#merge(part, from)
    if (update === undefined) return
    this.#env.emit({ type: 'state-changed' })
    if ('data' in update && this.#opaque.hasEvicted) return // evicted parts would circulate forever
    const message = this.#toMessage(update)
    if (message.payload.length <= MAX_GOSSIPED_BYTES) this.#membership.broadcast(message, LANE)
  }

  /**
   * Merges `part` into the state. Returns only the content that changed the state, or `undefined` if nothing changed.
   */
  #merge(part: StatePart, from: PeerId): StatePart | undefined {
    if ('data' in part) return this.#opaque.add(part) ? part : undefined
    const { key } = part
    const table = this.#table(key)
    const now = this.#wallMs()
    const timely = part.entries.filter(({ updatedAt }) => toMs(updatedAt) <= now + MAX_AHEAD_MS)
    if (timely.length < part.entries.length)
      this.#reject(from, `an update for "${key}" is more than an hour ahead of this node's clock`)
    const merged = timely.map((entry) => table.merge(entry, now, this.#freeBytes()))
    if (merged.includes(undefined)) this.#reject(from, `the state for "${key}" exceeds the limit of ${MAX_BYTES} bytes`)
    const entries = timely.filter((_entry, i) => merged[i] === true)
    return entries.length === 0 ? undefined : { key, entries }
  }

  #table(key: string): EntryTable {
    const table = this.#tables.get(key) ?? new EntryTable()
    this.#tables.set(key, table)
    return table
  }

  #freeBytes(): number {
    let free = MAX_BYTES
    for (const table of this.#tables.values()) free -= table.bytes
    return free
  }

  #state(): UserMessage {
    return { tag: USER_TAGS.state, payload: this.#format.writeState(this.parts()) }
  }

  #toMessage(part: StatePart): UserMessage {
    return { tag: USER_TAGS.data, payload: this.#format.writePart(part) }
  }

  #sendOverStreams(message: UserMessage): void {
    for (const { node, peer, state } of this.#membership.members()) {
      const isLive = state === 'alive' || state === 'suspect'
      if (isLive && node !== this.#membership.node) this.#env.send(peer, message, 'stream')
    }
  }

  #reject(from: PeerId, reason: string): void {
    this.#env.emit({ type: 'state-refused', from, reason })
  }
}
