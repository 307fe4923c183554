import { randomBytes } from 'node:crypto'
import type { HearsayNode, Member, MemberStatus } from 'hearsay'

/** A change in a member's status, as this node saw it. */
export interface MemberTransition {
  /**
   * The sequence number of this transition, counted from the agent's start. A gap in the numbers means that transitions
   * were skipped.
   */
  readonly sequence: number
  /** Milliseconds since the Unix epoch. */
  readonly at: number
  readonly type: 'join' | 'suspect' | 'refute' | 'fail' | 'leave' | 'reap'
  readonly name: string
}

/** The changes of the member list since a cursor. */
export interface MemberChanges {
  /** Pass this as `since` in the next request. */
  readonly cursor: string
  /**
   * True if the request had no cursor, or an expired one. The client must then discard its stored members and
   * transitions.
   */
  readonly isReset: boolean
  /** Whether there are more changes than fit in this response. */
  readonly hasMore: boolean
  /** The number of members with each status. The counts cover the whole member list, even if `hasMore` is true. */
  readonly counts: Readonly<Record<MemberStatus, number>>
  /** The members that are new or have changed. */
  readonly members: readonly Member[]
  /** The names of the members that were reaped. */
  readonly removed: readonly string[]
  /** The most recent member transitions, oldest first. At most 100 are included. */
  readonly transitions: readonly MemberTransition[]
}

interface Entry {
  /** Undefined once the member has been reaped. */
  readonly member: Member | undefined
  readonly version: number
}

const MAX_TRANSITIONS = 100
const MAX_REMOVED = 2000
const MAX_PAGE_BYTES = 524_288

/** Reports changes to the member list, one page at a time. Each client tracks its position with a cursor. */
export class MemberFeed {
  readonly #node: HearsayNode
  /**
   * The last observed state of each member, by name. The entries must stay in order, because cursors refer to them by
   * position.
   */
  readonly #entries = new Map<string, Entry>()
  readonly #transitions: MemberTransition[] = []
  #epoch = ''
  #version = 0
  #sequence = 0

  constructor(node: HearsayNode) {
    this.#node = node
    for (const type of ['join', 'suspect', 'refute', 'fail', 'leave', 'reap'] as const)
      node.on(type, (...[{ name }]) => {
        this.#transitions.push({ sequence: ++this.#sequence, at: Date.now(), type, name })
        if (this.#transitions.length > MAX_TRANSITIONS) this.#transitions.shift()
      })
  }

  /** Returns the changes since `cursor`. Without a valid cursor, returns the first page of the whole list. */
  read(cursor = ''): MemberChanges {
    const counts = this.#refresh()
    const [epoch, ...numbers] = cursor.split('.')
    const isReset = epoch !== this.#epoch
    const [sequence = 0, since = 0, position = 0, passVersion = this.#version] = isReset ? [] : numbers.map(Number)
    const { next, ...page } = this.#page(since, position)
    const progress = next === undefined ? [passVersion] : [since, next, passVersion]
    return {
      cursor: [this.#epoch, this.#sequence, ...progress].join('.'),
      isReset,
      hasMore: next !== undefined,
      counts,
      ...page,
      transitions: this.#transitions.filter((transition) => transition.sequence > sequence),
    }
  }

  #page(since: number, position: number): { members: Member[]; removed: string[]; next?: number } {
    const page = { members: [] as Member[], removed: [] as string[] }
    let bytes = 0
    for (const [index, [name, { member, version }]] of [...this.#entries].entries()) {
      if (index < position || version <= since) continue
      bytes += Buffer.byteLength(JSON.stringify(member ?? name)) + 1
      if (bytes > MAX_PAGE_BYTES) return { ...page, next: index }
      if (member === undefined) page.removed.push(name)
      else page.members.push(member)
    }
    return page
  }

  /** Updates the entries from the node's member list, and returns the member counts by status. */
  #refresh(): MemberChanges['counts'] {
    const members = new Map(this.#node.members().map((member) => [member.name, member]))
    if (this.#epoch === '' || this.#entries.size > members.size + MAX_REMOVED) {
      this.#epoch = randomBytes(6).toString('hex')
      this.#entries.clear()
    }
    const version = ++this.#version
    for (const name of new Set([...this.#entries.keys(), ...members.keys()])) {
      const member = members.get(name)
      if (this.#entries.get(name)?.member !== member) this.#entries.set(name, { member, version })
    }
    const counts = { alive: 0, suspect: 0, leaving: 0, left: 0, failed: 0 }
    for (const { status } of members.values()) counts[status]++
    return counts
  }
}
