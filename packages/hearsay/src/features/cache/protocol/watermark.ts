import { BoundedMap, randomUint48 } from 'hearsay-common'
import type { PeerId } from '../../../core/env.ts'
import { type InvalidationEnv, type InvalidationNode, TIMERS } from './context.ts'
import { INVALIDATION_TAGS, type Reply, type Report } from './messages.ts'
import type { View, ViewMember } from './view.ts'

/** How long to wait for the coordinator's reply before resending a report through another member. */
const DETOUR_AFTER_MS = 400
/** A new node gets its first watermark within this many rounds of reports, unless some member holds it up. */
const FIRST_WATERMARK_ROUNDS = 5

/**
 * Computes the watermark: the time up to which this node has received every invalidation. The member with the lowest
 * instance id acts as coordinator. Each member tells the coordinator the time up to which its own invalidations have
 * been delivered. The coordinator replies with the earliest of these times. See the README for why this is safe.
 */
export class Watermark {
  readonly #env: InvalidationEnv
  readonly #node: InvalidationNode
  readonly #view: View
  readonly #settledAt: () => number | undefined
  /** The epochs that the current epoch replaces. */
  readonly #covered = new BoundedMap<number, true>(4096)
  /** The send time of each recent report, by report id. */
  #sentAt = new BoundedMap<number, number>(4)
  #lastId: number
  /** Whether a report or a reply has arrived in this round. */
  #hasContact = false
  /** The rounds in which this node was in contact with its cluster, but had no watermark yet. */
  #stalledRounds = 0
  #unanswered: { readonly to: PeerId; readonly report: Report } | undefined
  /**
   * The coordinator's instance id and clock offset. The coordinator's time is at least this node's time plus `offset`.
   */
  #clock: { readonly coordinator: number; readonly offset: number } | undefined
  /** This node has received every invalidation up to this time. The time is on `InvalidationNode.clock`. */
  time: number = Number.NEGATIVE_INFINITY
  /** Starts at 0, and changes to a new random number whenever invalidations may have been missed. */
  epoch = 0
  /** Whether every member has learned of this node. Once true, it stays true. */
  isEstablished = false
  /**
   * The members that disappeared before `isEstablished` became true, keyed by instance id. A lost member may have known
   * of members that this node has not discovered yet.
   */
  readonly lost: BoundedMap<number, ViewMember & { readonly since: number }> = new BoundedMap(64)
  /** The names of the unreachable members that `searchForMembers` has found. Undefined if no search is running. */
  searching: readonly string[] | undefined

  /**
   * @param settledAt - Returns a timestamp, or undefined if none is known. All known members have applied this node's
   *   invalidations up to that timestamp.
   */
  constructor(env: InvalidationEnv, node: InvalidationNode, view: View, settledAt: () => number | undefined) {
    this.#env = env
    this.#node = node
    this.#view = view
    this.#settledAt = settledAt
    this.#lastId = env.random()
  }

  get isInDoubt(): boolean {
    return !this.isEstablished && (this.lost.size > 0 || this.searching !== undefined)
  }

  /** Whether an established member participates. If so, no member's doubt holds up the watermark. */
  get hasEstablishedMember(): boolean {
    return this.isEstablished || [...this.#view.members.values()].some(({ isEstablished }) => isEstablished)
  }

  /**
   * Whether this node has a watermark, or has joined a cluster whose watermark is held up by a missing member. It
   * then serves like the other members do, so a replacement for a lost machine need not wait for `failedTimeoutMs`.
   */
  get isCaughtUp(): boolean {
    return Number.isFinite(this.time) || (!this.isEstablished && this.#stalledRounds > FIRST_WATERMARK_ROUNDS)
  }

  /** The coordinator, or `undefined` if it is this node. */
  get coordinator(): PeerId | undefined {
    let lowest: { readonly instance: number; readonly peer?: PeerId } = this.#node
    for (const member of this.#view.members.values()) if (member.instance < lowest.instance) lowest = member
    return lowest.peer
  }

  /**
   * Declares that invalidations may have been missed. This starts a new epoch, which makes every member clear its
   * caches.
   */
  declareGap(): void {
    this.#setEpoch(this.#newEpoch(), false)
  }

  report(): void {
    const to = this.coordinator
    const now = this.#node.clock()
    const at = this.#settledAt()
    if (!this.isEstablished && this.#hasContact && this.#node.isReady()) this.#stalledRounds++
    this.#hasContact = false
    if (to === undefined) {
      if (this.#view.members.size > 0) this.#confirm(now, this.#minimum(0))
      else if (at !== undefined && !this.isInDoubt) this.time = now
      return
    }
    const clock = this.#clock
    const { epoch, isEstablished, isInDoubt } = this
    const settled =
      at === undefined || clock === undefined
        ? undefined
        : {
            coordinator: clock.coordinator,
            view: this.#view.digest,
            at: Math.max(0, Math.floor(at + clock.offset)),
            isInDoubt,
          }
    const report: Report = { tag: INVALIDATION_TAGS.report, id: ++this.#lastId, epoch, isEstablished, settled }
    this.#sentAt.set(report.id, now)
    this.#unanswered = { to, report }
    this.#env.send(to, report, 'datagram')
    this.#env.setTimer(DETOUR_AFTER_MS, TIMERS.detour, report.id % 256)
  }

  onDetourTimer(key: number): void {
    if (this.#unanswered === undefined || this.#unanswered.report.id % 256 !== key) return
    const { to, report } = this.#unanswered
    const via = this.#node.peers.sample(2).find((peer) => peer !== to)
    if (!this.#node.peers.includes(to)) return
    if (this.#node.isStrict) this.#env.send(to, report, 'connection')
    else if (via === undefined) this.#env.send(to, report, 'datagram')
    else this.#env.send(via, { ...report, detour: { peer: to, isSecondHop: false } }, 'datagram')
  }

  onMessage(from: PeerId, message: Report | Reply): void {
    const { detour } = message
    this.#hasContact = true
    if (detour?.isSecondHop === false) {
      if (this.#node.peers.includes(detour.peer))
        this.#env.send(detour.peer, { ...message, detour: { peer: from, isSecondHop: true } }, 'datagram')
    } else if (message.tag === INVALIDATION_TAGS.report) this.#onReport(from, message)
    else if (!this.#node.isStrict || from === this.coordinator) this.#onReply(message)
  }

  #onReport(from: PeerId, { id, epoch, isEstablished, settled, detour }: Report): void {
    const member = this.#view.members.get(detour?.peer ?? from)
    if (member === undefined) return
    member.isEstablished = isEstablished
    const coordinator = this.#node.instance
    const now = this.#node.clock()
    const revision = settled?.coordinator === coordinator ? this.#view.revisionOf(settled.view) : undefined
    let watermark: Reply['watermark']
    if (settled !== undefined && revision !== undefined) {
      member.settled = { ...settled, at: Math.min(settled.at, now), revision, isEstablished }
      if (epoch !== 0 && epoch !== this.epoch && !this.#covered.has(epoch)) {
        this.#setEpoch(this.epoch === 0 ? epoch : this.#newEpoch(), this.epoch === 0)
        this.#covered.set(epoch, true)
      }
      watermark = this.#minimum(member.revision)
    }
    const back = detour && { peer: detour.peer, isSecondHop: false }
    const state = { coordinator, clock: Math.floor(now), isEstablished: this.hasEstablishedMember, watermark }
    this.#env.send(from, { tag: INVALIDATION_TAGS.reply, id, ...state, detour: back }, 'datagram')
  }

  #onReply({ id, coordinator, clock, isEstablished, watermark }: Reply): void {
    const sentAt = this.#sentAt.get(id)
    if (sentAt === undefined) return
    for (const earlier of [...this.#sentAt.keys()]) if (earlier <= id) this.#sentAt.delete(earlier)
    if (this.#unanswered?.report.id === id) this.#unanswered = undefined
    if (!this.isEstablished)
      for (const member of this.#view.members.values())
        member.isEstablished = isEstablished && member.instance === coordinator
    const isNew = this.#clock?.coordinator !== coordinator
    this.#clock = { coordinator, offset: clock - this.#node.clock() }
    this.#confirm(sentAt, watermark)
    if (isNew) this.report()
  }

  /**
   * Computes a member's watermark from the latest reports of all members. The member was added to the view at
   * `revision`. Returns undefined if any report is missing or predates `revision`.
   */
  #minimum(revision: number): Reply['watermark'] {
    let at = this.#settledAt()
    if (at === undefined) return undefined
    let { isEstablished, isInDoubt } = this
    for (const { settled } of this.#view.members.values()) {
      if (settled === undefined || settled.revision < revision) return undefined
      at = Math.min(at, settled.at)
      isEstablished ||= settled.isEstablished
      isInDoubt ||= settled.isInDoubt
    }
    if (isInDoubt && !isEstablished) return undefined
    if (this.epoch === 0) this.#setEpoch(this.#newEpoch(), true)
    return { epoch: this.epoch, ageMs: Math.ceil(this.#node.clock() - at) }
  }

  #confirm(askedAt: number, watermark: Reply['watermark']): void {
    if (watermark === undefined) return
    const isChanged = watermark.epoch !== this.epoch
    if (isChanged || !this.isEstablished) this.#setEpoch(watermark.epoch, !isChanged || this.epoch === 0)
    this.isEstablished = true
    this.time = Math.max(this.time, askedAt - watermark.ageMs)
  }

  #setEpoch(epoch: number, isFirst: boolean): void {
    this.#covered.set(this.epoch, true)
    this.epoch = epoch
    this.#sentAt = new BoundedMap(4) // a reply to an earlier report would bring the old epoch back
    this.#env.emit({ type: 'gap', isFirst })
  }

  #newEpoch(): number {
    return 1 + randomUint48(() => this.#env.random())
  }
}
