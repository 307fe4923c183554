import type { PeerId } from '../../core/env.ts'
import type { MemberView } from '../../core/ports.ts'
import type { SerfMember, SerfStatus } from './events.ts'

/**
 * An entry in Serf's member table. The entry remains after SWIM drops the member, so that this node can reconnect to
 * failed members.
 */
export interface SerfMemberEntry {
  readonly node: string
  peer: PeerId
  meta: Uint8Array
  versions: readonly number[]
  incarnation: number
  status: SerfStatus
  statusLtime: number
  /**
   * The Lamport time of a leave that only another member's push-pull has reported, or 0. That member may not know of a
   * restart yet, so the status stays `alive`. If the member is gone before it has joined again, it has left.
   */
  reportedLeaveLtime: number
  /** When the member began to leave, left or failed, in milliseconds on the node's clock. */
  goneAt: number
}

/** A `reported-leave` comes from the push-pull of another member than the one that has left. */
export type IntentKind = 'join' | 'leave' | 'reported-leave'

/** A buffered join or leave intent for a member that is not known yet. */
interface RecentIntent {
  readonly kind: IntentKind
  readonly ltime: number
  readonly receivedAt: number
}

/** Serf's member table. It also buffers join and leave intents for members that are not known yet. */
export class SerfMemberTable {
  readonly #entries = new Map<string, SerfMemberEntry>()
  readonly #intents = new Map<string, RecentIntent>()

  get(node: string): SerfMemberEntry | undefined {
    return this.#entries.get(node)
  }

  /** Returns all members, in the order they were first seen. */
  entries(): Iterable<SerfMemberEntry> {
    return this.#entries.values()
  }

  /** Adds a live member and applies any buffered intent. */
  add({ node, peer, meta, versions, incarnation }: MemberView, now: number): SerfMemberEntry {
    const entry: SerfMemberEntry = {
      node,
      peer,
      meta,
      versions,
      incarnation,
      status: 'alive',
      statusLtime: 0,
      reportedLeaveLtime: 0,
      goneAt: 0,
    }
    const intent = this.#intents.get(node)
    if (intent !== undefined) {
      if (intent.kind === 'reported-leave') entry.reportedLeaveLtime = intent.ltime
      else entry.statusLtime = intent.ltime
      if (intent.kind === 'leave') entry.status = 'leaving'
      if (intent.kind !== 'join') entry.goneAt = now
      this.#intents.delete(node)
    }
    this.#entries.set(node, entry)
    return entry
  }

  delete(node: string): void {
    this.#entries.delete(node)
  }

  /** Returns the names of the members that have the given status. */
  namesWithStatus(status: SerfStatus): string[] {
    const names: string[] = []
    for (const entry of this.#entries.values()) if (entry.status === status) names.push(entry.node)
    return names
  }

  /**
   * Returns the entries to drop, so that at most {@link MAX_GONE} `failed` members and as many `left` members remain.
   * The oldest entries are dropped first.
   */
  excessGone(): SerfMemberEntry[] {
    if (this.#entries.size <= MAX_GONE) return []
    return (['failed', 'left'] as const).flatMap((status) =>
      [...this.#entries.values()]
        .filter((entry) => entry.status === status)
        .sort((a, b) => a.goneAt - b.goneAt)
        .slice(0, -MAX_GONE),
    )
  }

  /** Returns whether a leave intent is buffered for a member that is not in the table. */
  hasLeaveIntent(node: string): boolean {
    return (this.#intents.get(node)?.kind ?? 'join') !== 'join'
  }

  /** Returns whether there is room to buffer an unknown member's join or leave message (an "intent" in Serf). */
  hasRoomForIntent(node: string): boolean {
    return this.#intents.size < MAX_INTENTS || this.#intents.has(node)
  }

  /**
   * Buffers a join or leave message (an "intent" in Serf) for an unknown member. Returns whether the intent was stored.
   */
  rememberIntent(node: string, kind: IntentKind, ltime: number, now: number): boolean {
    const known = this.#intents.get(node)
    if (known !== undefined && known.ltime >= ltime) return false
    if (!this.hasRoomForIntent(node)) return false
    this.#intents.set(node, { kind, ltime, receivedAt: now })
    return true
  }

  /** Drops buffered intents that are too old. */
  expireIntents(olderThan: number): void {
    for (const [node, intent] of this.#intents) if (intent.receivedAt < olderThan) this.#intents.delete(node)
  }
}

/** Returns whether a member is live, and has a leave that no later join has canceled. */
export function mayBeLeaving({ status, statusLtime, reportedLeaveLtime }: SerfMemberEntry): boolean {
  return status === 'leaving' || (status === 'alive' && reportedLeaveLtime > 0 && reportedLeaveLtime >= statusLtime)
}

/** Updates a member's Serf entry from SWIM's record of that member. */
export function update(entry: SerfMemberEntry, view: MemberView): void {
  entry.peer = view.peer
  entry.meta = view.meta
  entry.versions = view.versions
  entry.incarnation = view.incarnation
}

/** Returns an immutable copy of an entry. */
export function snapshot(entry: SerfMemberEntry): SerfMember {
  const { node, peer, meta, versions, incarnation } = entry
  return { node, peer, meta, versions, incarnation, status: entry.status, statusLtime: entry.statusLtime }
}

/** The maximum number of buffered intents. This limits memory use if a peer sends many fake member names. */
const MAX_INTENTS = 4096

/**
 * The maximum number of failed members in the table. The same limit applies separately to members that have left. The
 * limits keep push-pulls small when members are short-lived.
 */
const MAX_GONE = 1000
