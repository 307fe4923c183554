import { sameBytes } from 'hearsay-common'
import type { PeerId } from '../../core/env.ts'
import type { Message } from '../../core/message.ts'
import { aliveSelf, type SwimContext } from './context.ts'
import { NO_ROW, type Row } from './members.ts'
import { type Alive, type Dead, type Ping, type Suspect, SWIM_TAGS } from './messages.ts'
import type { Suspicion } from './suspicion.ts'

/** Sends a message directly to one member. */
export type SendTo = (to: PeerId, message: Message) => void

/**
 * Tells members directly that they are suspected, so that they can refute in time. Gossip alone might not reach them
 * when most members are dead or fake (see docs/internals/design.md#suspects-are-notified-directly).
 */
export class SuspectNotifier {
  readonly #context: SwimContext
  readonly #sendTo: SendTo
  #repliedTo: PeerId | undefined
  #repliedAt = Number.NEGATIVE_INFINITY

  constructor(context: SwimContext, sendTo: SendTo) {
    this.#context = context
    this.#sendTo = sendTo
  }

  /** Notifies a member that this node suspects it, or that another node is using its name. */
  notify(row: Row, message: Suspect | Alive): void {
    const { table, selfRow, options } = this.#context
    if (options.notifySuspects && row !== selfRow) this.#sendTo(table.peer(row), message)
  }

  /**
   * Returns the time until the next step of a suspicion, in milliseconds. A suspicion has two steps: a final warning,
   * and then the deadline one probe timeout later.
   */
  nextStepMs(suspicion: Suspicion): number {
    const { env, options } = this.#context
    const remainingMs = Math.max(0, suspicion.remainingMs(env.now()))
    const isNotified = suspicion.isNotified || !options.notifySuspects || remainingMs <= options.probeTimeoutMs
    return isNotified ? remainingMs : remainingMs - options.probeTimeoutMs
  }

  /** Warns a suspect one last time, if it still has time to reply. Returns whether the warning was sent. */
  sendFinalNotice(row: Row, suspicion: Suspicion): boolean {
    const { env, options } = this.#context
    const hasTime = suspicion.remainingMs(env.now()) > options.probeTimeoutMs / 2
    if (!options.notifySuspects || suspicion.isNotified || !hasTime) return false
    suspicion.isNotified = true
    this.#sendState(row)
    this.sendOnConnection(row)
    return true
  }

  /** Tells a member again that it is suspected. Uses a connection, in case datagrams no longer reach the member. */
  sendOnConnection(row: Row): void {
    const { env, table, options, toleranceMs, transports, node: from } = this.#context
    const peer = table.peer(row)
    if (toleranceMs === 0 || !options.notifySuspects || transports.channelTo(peer) === 'connection') return
    const suspect: Suspect = {
      tag: SWIM_TAGS.suspect,
      incarnation: table.incarnation(row),
      node: table.node(row),
      from,
    }
    env.send(peer, suspect, 'connection')
  }

  /**
   * Tells a suspected member over TCP that it is suspected, when it has answered a TCP ping. The member may have missed
   * the suspicion, because datagrams may not be reaching it.
   */
  onStreamAck(from: PeerId): void {
    const { table } = this.#context
    const row = table.alive === table.live ? NO_ROW : table.findPeer(from)
    if (row !== NO_ROW && table.state(row) === 'suspect') this.sendOnConnection(row)
  }

  /** Sends an `alive` message to a member that has reported this node as suspect or dead. */
  reply(to: PeerId): void {
    const { env, options, leaving, table, selfRow } = this.#context
    if (!options.notifySuspects || leaving || !table.isAlive(selfRow)) return
    if (to === this.#repliedTo && env.now() - this.#repliedAt < options.gossipIntervalMs / 10) return
    if (table.findPeer(to) === NO_ROW) return // replies are larger than requests, so avoid amplification
    this.#repliedTo = to
    this.#repliedAt = env.now()
    this.#sendTo(to, aliveSelf(this.#context))
  }

  /** Treats a ping as a sign that its sender is alive. The sender's name and address must match a known member. */
  onPing(from: PeerId, { sourceNode, source }: Ping): void {
    const { table } = this.#context
    if (table.alive === table.size) return // fast path: no member is suspect or dead
    const row = sourceNode === undefined ? NO_ROW : table.find(sourceNode)
    if (row !== NO_ROW && table.peer(row) === (source ?? from)) this.onActive(row)
  }

  /**
   * Handles traffic from a member. A member that is marked suspect or dead is notified, so that it can refute that
   * state.
   */
  onActive(row: Row): void {
    if (this.#context.options.notifySuspects) this.#sendState(row)
  }

  /**
   * Tells `claimant` that the name it wants is free. To do so, sends the claimant a `dead` message for that name. The
   * claimant then takes over the name by refuting the message.
   */
  notifyClaimant(row: Row, claimant: PeerId): void {
    const { table, node: from, options } = this.#context
    const dead: Dead = { tag: SWIM_TAGS.dead, incarnation: table.incarnation(row), node: table.node(row), from }
    if (options.notifySuspects) this.#sendTo(claimant, dead)
  }

  /** Tells a removed member that it was declared dead. If the member is still running, it can then refute the claim. */
  notifyRemoved({ node, peer }: Alive, incarnation: number): void {
    const dead: Dead = { tag: SWIM_TAGS.dead, incarnation, node, from: this.#context.node }
    this.#sendTo(peer, dead)
  }

  /**
   * Corrects a peer that still gossips a member as alive after the member has left. Otherwise, the peer would keep the
   * member's name reserved, and reject a new node with the same name.
   */
  reportLeave(to: PeerId, { node, peer, meta, incarnation }: Alive): void {
    const { table, options } = this.#context
    if (table.alive === table.size || !options.notifySuspects) return // fast path: no member has left
    const row = table.find(node)
    if (row === NO_ROW || table.state(row) !== 'left' || table.peer(row) !== peer || to === peer) return
    if (!sameBytes(table.meta(row), meta) || incarnation > table.incarnation(row) || table.findPeer(to) === NO_ROW)
      return
    const leave: Dead = { tag: SWIM_TAGS.dead, incarnation: table.incarnation(row), node, from: node }
    this.#sendTo(to, leave)
  }

  /**
   * Tells an accuser that this node has already declared the suspect dead. Members that did so no longer confirm the
   * suspicion, so it would otherwise last until its maximum timeout.
   */
  reportDeath(to: PeerId, { node, incarnation, from }: Suspect, row: Row): void {
    const { table, options, toleranceMs, areRecordsSigned } = this.#context
    // With signed records a verdict arrives as a suspicion, so two nodes would answer each other's reports without end.
    if (toleranceMs === 0 || !options.notifySuspects || areRecordsSigned) return
    if (table.state(row) !== 'dead' || incarnation < table.incarnation(row)) return
    const accuser = table.find(from)
    if (accuser === NO_ROW || table.peer(accuser) !== to) return // the sender only relays the suspicion
    const dead: Dead = { tag: SWIM_TAGS.dead, incarnation, node, from: this.#context.node }
    this.#sendTo(to, dead)
  }

  /**
   * Tells a member that its status here is `suspect`, `dead` or `left`, so that the member can refute that status. Does
   * nothing if the status is `alive`.
   */
  #sendState(row: Row): void {
    const { table, node: from } = this.#context
    const node = table.node(row)
    const incarnation = table.incarnation(row)
    const state = table.state(row)
    if (state === 'alive') return
    const message: Suspect | Dead = { tag: SWIM_TAGS[state === 'left' ? 'dead' : state], incarnation, node, from }
    this.#sendTo(table.peer(row), message)
  }
}
