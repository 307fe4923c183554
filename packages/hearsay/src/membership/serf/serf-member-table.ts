import type { PeerId } from '../../core/env.ts'
import type { MemberView } from '../../core/ports.ts'
import type { SerfMember, SerfStatus } from './events.ts'

/** An entry in Serf's member table. It outlives SWIM's entry, so that failed members can be reconnected. */
export interface SerfMemberEntry {
  readonly node: string
  peer: PeerId
  meta: Uint8Array
  versions: readonly number[]
  incarnation: number
  status: SerfStatus
  statusLtime: number
  /** When the member left or failed, in milliseconds on the node's clock. */
  goneAt: number
}

/** An intent for a member that is not known yet. */
interface RecentIntent {
  readonly leaving: boolean
  readonly ltime: number
  readonly receivedAt: number
}

/** Serf's member table, with a buffer for intents that arrive before their member. */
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
  add({ node, peer, meta, versions, incarnation }: MemberView): SerfMemberEntry {
    const entry: SerfMemberEntry = {
      node,
      peer,
      meta,
      versions,
      incarnation,
      status: 'alive',
      statusLtime: 0,
      goneAt: 0,
    }
    const intent = this.#intents.get(node)
    if (intent !== undefined) {
      entry.statusLtime = intent.ltime
      if (intent.leaving) entry.status = 'leaving'
      this.#intents.delete(node)
    }
    this.#entries.set(node, entry)
    return entry
  }

  delete(node: string): void {
    this.#entries.delete(node)
  }

  /** Returns the names of the members with a status. */
  namesWithStatus(status: SerfStatus): string[] {
    const names: string[] = []
    for (const entry of this.#entries.values()) if (entry.status === status) names.push(entry.node)
    return names
  }

  /** Returns the failed members and the left members that exceed {@link MAX_GONE}: those that have been gone longest. */
  excessGone(): SerfMemberEntry[] {
    if (this.#entries.size <= MAX_GONE) return []
    return (['failed', 'left'] as const).flatMap((status) =>
      [...this.#entries.values()]
        .filter((entry) => entry.status === status)
        .sort((a, b) => a.goneAt - b.goneAt)
        .slice(0, -MAX_GONE),
    )
  }

  /** Returns whether the buffered intent of this unknown member is a leave. */
  hasLeaveIntent(node: string): boolean {
    return this.#intents.get(node)?.leaving === true
  }

  /** Returns whether an intent for this unknown member can be buffered. */
  hasRoomForIntent(node: string): boolean {
    return this.#intents.size < MAX_INTENTS || this.#intents.has(node)
  }

  /** Buffers an intent for an unknown member. Returns whether it was stored. */
  rememberIntent(node: string, leaving: boolean, ltime: number, now: number): boolean {
    const known = this.#intents.get(node)
    if (known !== undefined && known.ltime >= ltime) return false
    if (!this.hasRoomForIntent(node)) return false
    this.#intents.set(node, { leaving, ltime, receivedAt: now })
    return true
  }

  /** Drops buffered intents that are too old. */
  expireIntents(olderThan: number): void {
    for (const [node, intent] of this.#intents) if (intent.receivedAt < olderThan) this.#intents.delete(node)
  }
}

/** Copies SWIM's record of a member into its entry. */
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

/** Bounds memory against a flood of invented names. */
const MAX_INTENTS = 4096

/**
 * The number of failed members that are kept, and separately the number of left members. Serf limits only their age,
 * so a cluster of short-lived members would list a whole day of them, and send their names in every push-pull.
 */
const MAX_GONE = 1000
