import type { Env } from '../../core/env.ts'
import type { Membership } from '../../core/ports.ts'
import { type LeaveIntent, SERF_TAGS } from './messages.ts'
import { mayBeLeaving, type SerfMemberTable } from './serf-member-table.ts'

/**
 * The time before a leave is checked, and between two checks. Most leaves end sooner. The time grows with the cluster,
 * so that a member whose leave is slow receives at most 100 checks per second.
 */
const INTERVAL = { minMs: 1000, perMemberMs: 10 } as const

/**
 * Sends the leave intent of a member that is still live to that member. An intent does not say which instance has sent
 * it, and its Lamport time can be ahead of the next instance's join. Only the member knows whether it is leaving, and it
 * answers with a later join intent if it is not.
 */
export class LeaveChecker {
  readonly #env: Env
  readonly #membership: Membership
  readonly #members: SerfMemberTable
  readonly #timerKind: number
  #isScheduled = false

  constructor(env: Env, membership: Membership, members: SerfMemberTable, timerKind: number) {
    this.#env = env
    this.#membership = membership
    this.#members = members
    this.#timerKind = timerKind
  }

  /** Call this when a member may be leaving. The checks continue until no member is. */
  schedule(): void {
    if (this.#isScheduled) return
    this.#isScheduled = true
    this.#env.setTimer(this.#intervalMs, this.#timerKind, 0)
  }

  onTimer(): void {
    this.#isScheduled = false
    for (const entry of this.#members.entries()) {
      if (!mayBeLeaving(entry) || entry.node === this.#membership.node) continue
      this.schedule()
      if (this.#env.now() < entry.goneAt + INTERVAL.minMs) continue
      const ltime = Math.max(entry.statusLtime, entry.reportedLeaveLtime)
      const intent: LeaveIntent = { tag: SERF_TAGS.leaveIntent, ltime, node: entry.node, prune: false }
      this.#membership.sendTo(entry.peer, intent)
    }
  }

  get #intervalMs(): number {
    return Math.max(INTERVAL.minMs, INTERVAL.perMemberMs * this.#membership.liveCount)
  }
}
