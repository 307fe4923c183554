import type { Channel, PeerId, TimerId } from '../../core/env.ts'
import { invariant } from '../../core/invariant.ts'
import { type Message, packet } from '../../core/message.ts'
import type { Lane } from '../../core/ports.ts'
import { BroadcastQueue } from './broadcast-queue.ts'
import { type SwimContext, TIMER } from './context.ts'
import { retransmitLimit } from './formulas.ts'
import { GossipTargets } from './gossip-targets.ts'
import { NO_ROW, type Row } from './members.ts'
import { type Dead, SWIM_TAGS } from './messages.ts'
import { CHECKSUM_VERSION } from './versions.ts'

/** The size of one part's entry in the length table of a compound message, in bytes. */
export const PART_OVERHEAD = 2
/** Old memberlist versions misread compound messages with 128 or more parts. */
const MAX_PARTS = 127
/**
 * The maximum number of messages in each application queue. A full queue drops the messages that have been sent most
 * often.
 */
const MAX_QUEUED = 4096
/** The maximum number of queued membership updates. In a larger cluster, the limit is the number of live members. */
const MAX_QUEUED_UPDATES = 1024
/** An empty list of queues, shared by all idle nodes. */
const NO_LANES: readonly BroadcastQueue[] = []
/** Application messages are added to a packet only if it has more than this many free bytes, as in memberlist. */
const MIN_REMAINING_BYTES = 3

/**
 * Disseminates broadcasts in gossip rounds and by piggybacking them on probe messages.
 *
 * Unlike in memberlist, a new broadcast triggers a round immediately. The minimum gap between such rounds is a tenth of
 * the gossip interval (see docs/internals/design.md#gossip-is-eager-and-suspects-are-probed-first). No timer runs while the queues are empty.
 */
export class Gossiper {
  readonly #context: SwimContext
  readonly #targets: GossipTargets
  /**
   * One broadcast queue per lane. Allocated lazily, because most nodes in a large simulation are idle for long periods.
   */
  #lanes: readonly BroadcastQueue[] = NO_LANES
  #timer: TimerId = 0
  #dueAt = 0
  #lastRoundAt = Number.NEGATIVE_INFINITY

  constructor(context: SwimContext) {
    this.#context = context
    this.#targets = new GossipTargets(context, (row) => this.#isEligible(row))
  }

  /** The number of queued messages in all lanes. */
  get queued(): number {
    let queued = 0
    for (let lane = 0; lane < this.#lanes.length; lane++) queued += (this.#lanes[lane] as BroadcastQueue).size
    return queued // called for every packet, so it avoids a closure
  }

  /** Returns the number of queued messages in one lane. */
  queuedIn(lane: Lane): number {
    return this.#lanes[lane]?.size ?? 0
  }

  /**
   * Queues a message, and replaces any queued message with the same name. If the message cannot fit in a packet, drops
   * it but still calls `onSent`.
   */
  broadcast(message: Message, lane: Lane, name?: string, onSent?: () => void): void {
    const { env } = this.#context
    const size = env.sizeOf(message)
    if (size + PART_OVERHEAD > env.packetBudget) {
      onSent?.()
      return this.wake() // the message may be about the first member that can receive the queued ones
    }
    const queue = this.#queue(lane)
    queue.add(message, size, name, onSent)
    queue.prune(lane === 0 ? Math.max(MAX_QUEUED_UPDATES, this.#context.table.live) : MAX_QUEUED)
    this.wake()
  }

  /** Sends a message directly to up to `maxPeers` random live members. */
  sendToAll(message: Message, maxPeers: number): void {
    const { table } = this.#context
    const targets = this.#context.sample(maxPeers, (row) => table.isLive(row))
    for (const row of targets) this.sendTo(table.peer(row), message)
  }

  /** Sends a message directly to one peer. */
  sendTo(to: PeerId, message: Message): void {
    const { env, transports } = this.#context
    env.send(to, message, transports.channelTo(to))
  }

  /** Drops the queued update about a member. */
  cancel(node: string): void {
    this.#lanes[0]?.remove(node)
  }

  /** Limits each lane to `keep` messages. */
  prune(keep: number): void {
    for (const lane of this.#lanes) lane.prune(keep)
  }

  /**
   * Sends a probe message with as many piggybacked broadcasts as fit.
   * @param node - The receiver's name, used to look up checksum support.
   * @param channel - Defaults to the channel that is known to work for the peer.
   */
  sendWithPiggyback(to: PeerId, node: string | undefined, message: Message, channel?: Channel): void {
    const { env, transports } = this.#context
    env.send(to, this.queued === 0 ? message : this.#piggyback(to, message, node), channel ?? transports.channelTo(to))
  }

  /**
   * Schedules the next gossip round. It runs soon if a new message is queued, and otherwise after the gossip interval.
   */
  wake(): void {
    if (this.queued === 0) return
    const { env, options } = this.#context
    const fresh = options.eagerGossip && this.#lanes.some((lane) => lane.hasFresh)
    const gap = fresh ? options.gossipIntervalMs / 10 : options.gossipIntervalMs
    const dueAt = Math.max(env.now(), this.#lastRoundAt + gap)
    if (this.#timer !== 0) {
      if (this.#dueAt <= dueAt) return
      env.clearTimer(this.#timer)
    }
    this.#dueAt = dueAt
    this.#timer = env.setTimer(dueAt - env.now(), TIMER.gossip, 0)
  }

  /** Runs one gossip round. */
  onTimer(): void {
    const { env, options } = this.#context
    this.#timer = 0
    this.#lastRoundAt = env.now()
    const targets = this.#targets.next(options.gossipNodes)
    for (const row of targets) {
      const parts: Message[] = []
      this.#fill(parts, env.packetBudget)
      if (parts.length === 0) break
      this.#send(row, parts)
    }
    // With many dead members, sampling may find no target, so retry. A node that is alone waits for the next join, but
    // a leave or a removal must not wait with it.
    if (targets.length > 0 || this.#hasLivePeer()) this.wake()
    else for (const lane of this.#lanes) lane.releaseWaiters()
  }

  checkInvariants(): void {
    for (const lane of this.#lanes) lane.checkInvariants()
    invariant(this.#timer !== 0 || this.queued === 0 || !this.#hasLivePeer(), 'a queued broadcast has a gossip round')
  }

  /** Returns whether any member other than this node is live. */
  #hasLivePeer(): boolean {
    const { table, leaving } = this.#context
    return table.live > (leaving ? 0 : 1)
  }

  /**
   * Returns whether a member should receive gossip. A member that was recently declared dead still receives gossip, so
   * that it can refute its death.
   */
  #isEligible(row: Row): boolean {
    const { env, options, table, selfRow } = this.#context
    if (row === selfRow || this.#context.isExcluded(row)) return false
    if (table.isLive(row)) return true
    return table.state(row) === 'dead' && env.now() - table.changedAt(row) < options.gossipToTheDeadMs
  }

  /**
   * Adds queued broadcasts to a message. Non-members get no application broadcasts, because packets to non-members have
   * no replay protection.
   */
  #piggyback(to: PeerId, message: Message, node: string | undefined): Message {
    const { env, table } = this.#context
    const parts: Message[] = [message]
    const row = node === undefined ? NO_ROW : table.find(node)
    const isMember = (row !== NO_ROW && table.peer(row) === to) || table.findPeer(to) !== NO_ROW
    this.#fill(parts, env.packetBudget - env.sizeOf(message), isMember ? this.#lanes.length : 1)
    return parts.length === 1 ? message : packet(parts, this.#supportsChecksum(row))
  }

  /**
   * Sends gossip to a member. To a dead member, a hearsay node sends only the message that declares that member dead,
   * which is all that the member needs to refute it. Other gossip is withheld because a node of another cluster may
   * have taken over the address.
   */
  #send(row: Row, parts: readonly Message[]): void {
    const { env, table, transports, toleranceMs } = this.#context
    const peer = table.peer(row)
    const isVerdict = (part: Message): boolean => part.tag === SWIM_TAGS.dead && (part as Dead).node === table.node(row)
    const sent = toleranceMs === 0 || table.isLive(row) ? parts : parts.filter(isVerdict)
    if (sent.length > 0) env.send(peer, packet(sent, this.#supportsChecksum(row)), transports.channelTo(peer))
  }

  /** Returns whether a member supports packet checksums. */
  #supportsChecksum(row: Row): boolean {
    return row !== NO_ROW && this.#context.table.maxVersion(row) >= CHECKSUM_VERSION
  }

  #fill(parts: Message[], budget: number, lanes = this.#lanes.length): void {
    const limit = this.#transmitLimit()
    let remaining = budget
    for (let i = 0; i < lanes; i++) {
      if (i > 0 && remaining <= MIN_REMAINING_BYTES) return
      const lane = this.#lanes[i] as BroadcastQueue
      if (lane.size > 0) remaining -= lane.take(remaining, PART_OVERHEAD, limit, parts, MAX_PARTS)
    }
  }

  /**
   * Returns how many times each broadcast is sent. This is normally memberlist's limit. In clusters of up to nine
   * members, that limit can be too low to reach every member, so hearsay raises it where needed.
   */
  #transmitLimit(): number {
    const { options, size } = this.#context
    const { retransmitMult } = options
    return Math.max(retransmitLimit(retransmitMult, size), Math.min(size - 1, 2 * retransmitMult))
  }

  #queue(lane: Lane): BroadcastQueue {
    while (this.#lanes.length <= lane) this.#lanes = this.#lanes.concat(new BroadcastQueue())
    return this.#lanes[lane] as BroadcastQueue
  }
}
