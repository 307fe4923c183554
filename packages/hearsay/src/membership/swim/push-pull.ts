import { type DropCode, randomFloat, sameBytes } from 'hearsay-common'
import type { PeerId } from '../../core/env.ts'
import type { UndeliverableEvent } from '../../core/event.ts'
import type { Message } from '../../core/message.ts'
import type { JoinFailedEvent } from '../../core/ports.ts'
import { type SwimContext, TIMER, emit } from './context.ts'
import { pushPullIntervalMs } from './formulas.ts'
import { checkUpdate } from './limits.ts'
import { NO_ROW } from './members.ts'
import {
  type MemberRecord,
  type PushPull,
  type PushPullReply,
  type Refusal,
  type StartupHeader,
  SWIM_TAGS,
} from './messages.ts'
import type { StateRules } from './rules.ts'
import { differingIndexes, findRecord, haveVersionsOfBase } from './shared-views.ts'
import { findIncompatible } from './versions.ts'

/** The minimum interval between push-pulls that are triggered by rejected input. */
const CATCH_UP_INTERVAL_MS = 1000

/** Returns the application's part of a push-pull. */
export type StateProvider = (join: boolean) => Message | undefined

/** Supplies and receives hearsay's fields in a push-pull header. Starting nodes use them to find their cluster. */
export interface StartupExchange {
  readonly instance: number
  header(): Pick<StartupHeader, 'waiting' | 'clusterId'>
  /** Called after a peer's member table has been merged into this node's table. */
  onMemberList(peer: PeerId, theirs: PushPull | PushPullReply): void
  /** Called instead if that table has a live member with this node's name at another address, `holder`. */
  onNameTaken(holder: PeerId): void
}

/** Decides whether a peer's member table is merged. */
type MergeFilter = (members: readonly MemberRecord[]) => boolean

/**
 * Exchanges full member tables over a stream. A node uses this exchange to join, and to repair whatever gossip missed
 * (anti-entropy; Demers et al., 1987).
 */
export class PushPullExchange {
  startup: StartupExchange | undefined
  /** Returns whether a join should fetch the peer's member table before it sends this node's table. */
  asksFirst: (() => boolean) | undefined
  /**
   * Whether this node was missing or marked dead in the first member table that it received. Undefined until a table
   * arrives.
   */
  wasAbsent: boolean | undefined
  readonly #context: SwimContext
  readonly #rules: StateRules
  #joining: Map<PeerId, 'asking' | 'pushing'> | undefined
  /** The pulls that are waiting for a response, keyed by peer. */
  #pulls: Map<PeerId, { readonly shouldMerge: MergeFilter; readonly pending: number }> | undefined
  #provideState: StateProvider | undefined
  #nextCatchUpAt = 0

  constructor(context: SwimContext, rules: StateRules) {
    this.#context = context
    this.#rules = rules
  }

  provideState(provider: StateProvider): void {
    this.#provideState = provider
  }

  start(): void {
    const { env, options, random } = this.#context
    if (options.pushPullIntervalMs > 0)
      env.setTimer(randomFloat(random) * options.pushPullIntervalMs, TIMER.pushPull, 0)
  }

  /** Runs the periodic exchange with a random member, and schedules the next exchange. */
  onTimer(): void {
    const { env, options, table, size, leaving } = this.#context
    const [row] = this.#context.sample(1, (candidate) => table.isAlive(candidate))
    if (row !== undefined && !leaving) this.#push(table.peer(row), false)
    env.setTimer(pushPullIntervalMs(options.pushPullIntervalMs, size), TIMER.pushPull, 0)
  }

  /** Starts a push-pull exchange with a peer, if the peer is a live member. */
  syncWith(peer: PeerId): void {
    const { table, leaving } = this.#context
    const row = table.findPeer(peer)
    if (row !== NO_ROW && table.isAlive(row) && !leaving) this.#push(peer, false)
  }

  /** Starts an exchange with a peer. The peer does not have to be a member yet. */
  join(peer: PeerId): void {
    this.#joining ??= new Map()
    if (this.#joining.has(peer)) return // the pending join reports the outcome for both
    const row = this.#context.table.findPeer(peer)
    const asksFirst = this.asksFirst?.() === true && (row === NO_ROW || !this.#context.table.isAlive(row))
    this.#joining.set(peer, asksFirst ? 'asking' : 'pushing')
    if (asksFirst) this.#ask(peer, true)
    else this.#push(peer, true)
  }

  /**
   * Fetches a peer's member table. Sends a new request even if one is pending, because the old request may be stuck in
   * TCP backoff.
   */
  pull(peer: PeerId, shouldMerge: MergeFilter): void {
    this.#pulls ??= new Map()
    this.#pulls.set(peer, { shouldMerge, pending: (this.#pulls.get(peer)?.pending ?? 0) + 1 })
    this.#ask(peer, false)
  }

  #ask(peer: PeerId, join: boolean): void {
    const request = { tag: SWIM_TAGS.pushPull, join, members: [], state: undefined, expectsReply: true } as const
    const message: PushPull = this.startup === undefined ? request : { ...request, requester: this.startup.instance }
    this.#context.env.send(peer, message, 'stream')
  }

  /** Replies to a push-pull with this node's member table, and then merges the peer's table. */
  onPushPull(from: PeerId, theirs: PushPull): void {
    const { env } = this.#context
    const ours: PushPullReply = this.#table(SWIM_TAGS.pushPullReply, theirs.join)
    env.send(from, ours, 'stream')
    if (this.startup === undefined || theirs.requester !== this.startup.instance)
      this.#merge(from, theirs, ours.members)
  }

  onReply(from: PeerId, theirs: PushPullReply): void {
    // Detect a reply that is not from a peer. An echo server returns the request, which has `requester` set. A reply
    // from this node itself has this node's instance as `responder`.
    const isEcho = theirs.requester !== undefined
    if (isEcho || (this.startup !== undefined && theirs.responder === this.startup.instance)) {
      if (!theirs.join) this.#endPull(from)
      const reason = isEcho ? 'sent the request back; is this a gossip port?' : 'is an address of this node'
      return this.#failJoin(from, { reason, refused: false, cause: isEcho ? 'foreign' : 'self' })
    }
    this.#context.transports.observe(from, 'stream', true)
    if (theirs.join && this.#joining?.get(from) === 'asking') {
      this.#joining.set(from, 'pushing')
      return this.#push(from, true)
    }
    const shouldMerge = theirs.join ? undefined : this.#endPull(from)
    if (shouldMerge !== undefined) {
      if (shouldMerge(theirs.members) && this.#merge(from, { ...theirs, state: undefined }) === undefined)
        this.#push(from, true)
      return
    }
    const rejection = this.#merge(from, theirs)
    const { node, env, onDetection } = this.#context
    onDetection?.({
      type: 'peer-table',
      peer: from,
      listsSelf: theirs.members.some((member) => member.node === node && member.peer === env.self),
    })
    if (this.#joining?.get(from) !== 'pushing') return
    this.#joining.delete(from)
    if (rejection === undefined) emit(this.#context, { type: 'joined', peer: from })
    else emit(this.#context, { type: 'join-failed', peer: from, reason: rejection, refused: false })
  }

  /**
   * Reports rejected input. For `ERR_TOO_FAR_AHEAD`, also starts a push-pull, because this node may have missed many
   * updates.
   */
  reject(from: PeerId, code: DropCode): void {
    const { env, table, selfRow, leaving } = this.#context
    emit(this.#context, { type: 'input-rejected', code })
    if (code !== 'ERR_TOO_FAR_AHEAD' || leaving || env.now() < this.#nextCatchUpAt) return
    this.#nextCatchUpAt = env.now() + CATCH_UP_INTERVAL_MS
    const sender = table.findPeer(from)
    const [row] =
      sender !== NO_ROW && sender !== selfRow
        ? [sender]
        : this.#context.sample(1, (candidate) => table.isLive(candidate))
    if (row !== undefined) this.#push(table.peer(row), false)
  }

  onRefusal(from: PeerId, refusal: Refusal): void {
    this.#endPull(from)
    this.#failJoin(from, { reason: `refused: ${refusal.reason}`, refused: false })
  }

  onUndeliverable(event: UndeliverableEvent): void {
    if (event.message.tag !== SWIM_TAGS.pushPull) return
    const { join, members } = event.message as PushPull
    if (members.length === 0 && !join) this.#endPull(event.to)
    else this.#failJoin(event.to, event)
    const { env, options, table, transports } = this.#context
    const row = table.findPeer(event.to)
    // A stream that has timed out may have begun before its member was back.
    const isRecent = row === NO_ROW || env.now() - table.changedAt(row) < options.streamTimeoutMs
    if (event.refused || !isRecent) transports.onStreamFailure(event.to)
  }

  #endPull(peer: PeerId): MergeFilter | undefined {
    const pull = this.#pulls?.get(peer)
    if (pull !== undefined && pull.pending > 1) this.#pulls?.set(peer, { ...pull, pending: pull.pending - 1 })
    else this.#pulls?.delete(peer)
    return pull?.shouldMerge
  }

  #failJoin(peer: PeerId, { reason, refused, cause }: Omit<JoinFailedEvent, 'type' | 'peer'>): void {
    if (this.#joining?.delete(peer))
      emit(this.#context, { type: 'join-failed', peer, reason, refused, ...(cause && { cause }) })
  }

  #push(peer: PeerId, join: boolean): void {
    this.#context.counters.pushPulls++
    const message: PushPull = { ...this.#table(SWIM_TAGS.pushPull, join), expectsReply: true }
    this.#context.env.send(peer, message, 'stream')
  }

  #table<Tag>(tag: Tag, join: boolean): Omit<PushPull, 'tag'> & { readonly tag: Tag } {
    const table = { tag, join, members: this.#members(), state: this.#provideState?.(join) }
    const role = tag === SWIM_TAGS.pushPull ? 'requester' : 'responder'
    return this.startup === undefined ? table : { ...table, ...this.startup.header(), [role]: this.startup.instance }
  }

  #members(): readonly MemberRecord[] {
    const { table, admission } = this.#context
    if (!admission?.excluded) return table.views()
    return [...table.rows()].filter((row) => !admission.isExcluded(row)).map((row) => table.view(row))
  }

  /** Merges a peer's state. If the state is incompatible, returns the reason. */
  #merge(
    from: PeerId,
    theirs: PushPull | PushPullReply,
    ours: readonly MemberRecord[] = this.#members(),
  ): string | undefined {
    const isSolicited = theirs.tag === SWIM_TAGS.pushPullReply
    const { env, node, table, selfRow } = this.#context
    const self = findRecord(theirs.members, node, selfRow)
    this.wasAbsent ??= self === undefined || self.state === 'dead'
    // the metadata holds the instance id, so no replayed message from an earlier run has it
    const mayBeReplay = !isSolicited && !(self !== undefined && sameBytes(self.meta, table.meta(selfRow)))
    const rejection = this.#mergeMembers(from, theirs.members, ours, isSolicited, mayBeReplay)
    if (rejection !== undefined) {
      emit(this.#context, { type: 'incompatible', peer: from, reason: rejection })
      return rejection
    }
    if (theirs.state !== undefined) {
      emit(this.#context, { type: 'state', from, join: theirs.join, isSolicited, mayBeReplay, state: theirs.state })
    }
    const isNameTaken =
      self !== undefined && self.peer !== env.self && (self.state === 'alive' || self.state === 'suspect')
    if (isNameTaken) this.startup?.onNameTaken(self.peer)
    else if (theirs.members.length > 0 && table.live > 1) this.startup?.onMemberList(from, theirs)
    return undefined
  }

  /** Merges a peer's member records into this node's table. */
  #mergeMembers(
    from: PeerId,
    theirs: readonly MemberRecord[],
    ours: readonly MemberRecord[],
    isSolicited: boolean,
    mayBeReplay: boolean,
  ): string | undefined {
    const rejection = haveVersionsOfBase(ours, theirs) ? undefined : findIncompatible(ours, theirs)
    if (rejection !== undefined) return rejection
    for (const index of differingIndexes(theirs, ours))
      this.#mergeMember(from, theirs[index] as MemberRecord, isSolicited, mayBeReplay)
    return undefined
  }

  /**
   * Merges one record from a peer's table. A `dead` record counts only as a suspicion, because the member may already
   * have refuted it. A joining node also adds the members that its seed suspects, because most of them are alive.
   */
  #mergeMember(from: PeerId, member: MemberRecord, isSolicited: boolean, mayBeReplay: boolean): void {
    const { node, incarnation } = member
    if (this.#rules.isRedundant(member)) return
    const code = checkUpdate(this.#context, member, isSolicited)
    const isSeed = isSolicited && this.#joining?.has(from) === true // its list may have any size
    if (code !== undefined) return this.reject(from, code)
    const isNewSuspect = isSeed && member.state === 'suspect' && this.#context.table.find(node) === NO_ROW
    if (member.state === 'alive' || isNewSuspect)
      this.#rules.onAlive({ ...member, tag: SWIM_TAGS.alive }, isSeed ? undefined : from)
    if (member.state === 'alive' || (mayBeReplay && node !== this.#context.node)) return
    if (member.state === 'left') this.#rules.onDead({ tag: SWIM_TAGS.dead, incarnation, node, from: node })
    else this.#rules.accuse({ tag: SWIM_TAGS.suspect, incarnation, node, from: this.#context.node })
  }
}
