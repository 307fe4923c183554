import type { PeerId } from '../../core/env.ts'
import { type SwimContext, TIMER } from './context.ts'
import type { Row } from './members.ts'
import { type IndirectPing, type StreamPing, SWIM_TAGS } from './messages.ts'
import type { StateRules } from './rules.ts'

/**
 * The largest cluster that uses roll calls. In such a cluster, the loss of one machine can leave too few members to
 * confirm a suspicion.
 */
export const MAX_SMALL_CLUSTER = 16

/** A member that has not answered yet. */
interface Absentee {
  readonly node: string
  readonly incarnation: number
  readonly sequence: number
  calls: number
}

/**
 * Detects a silent machine in a small cluster, where the members that should confirm a suspicion may be silent too.
 *
 * At each new suspicion, this node pings all members. It keeps pinging the silent members, both directly and through
 * the members that have answered. After the pause tolerance, it declares the silent members dead. If no member answers,
 * this node gossips no verdict, because it may itself be cut off. Among more than two machines, it then keeps pinging
 * instead (see docs/internals/design.md#observers-decide-after-the-pause-tolerance).
 */
export class QuickRollCall {
  readonly #context: SwimContext
  readonly #rules: StateRules
  readonly #nextSequence: () => number
  readonly #absent = new Map<PeerId, Absentee>()
  /** The number of rounds since the roll call began, or 0 if none is running. */
  #rounds = 0

  constructor(context: SwimContext, rules: StateRules, nextSequence: () => number) {
    this.#context = context
    this.#rules = rules
    this.#nextSequence = nextSequence
  }

  /** Pings all members, apart from those that are being pinged already. */
  start(): void {
    const { table } = this.#context
    for (const row of this.#context.sample(MAX_SMALL_CLUSTER, (other) => table.isLive(other))) {
      const { node, peer, incarnation } = table.view(row)
      if (!this.#absent.has(peer))
        this.#absent.set(peer, { node, incarnation, sequence: this.#nextSequence(), calls: 0 })
    }
    if (this.#rounds === 0) this.onTimer()
  }

  /**
   * Counts any message from a member as its answer to the roll call, because this node might read the ack itself too
   * late if it is overloaded.
   */
  onTraffic(from: PeerId): void {
    this.#absent.delete(from)
  }

  onAck(sequence: number): void {
    for (const [peer, absentee] of this.#absent) if (absentee.sequence === sequence) this.#absent.delete(peer)
  }

  onTimer(): void {
    const { env, table, options, toleranceMs, leaving, live, isolation, node: from } = this.#context
    // End the roll call early if only one member is silent and a suspicion is already under way, because enough members
    // remain to confirm that suspicion as usual.
    const isSingle = ++this.#rounds === 2 && this.#absent.size === 1 && live >= 4 && table.alive < table.live
    if (isSingle || leaving || toleranceMs === 0) this.#absent.clear()
    for (const [peer, absentee] of [...this.#absent]) {
      const { node, incarnation, calls } = absentee
      const row = table.find(node)
      const isSame = table.isLiveUpTo(row, incarnation) && table.peer(row) === peer
      const isDue = isSame && (calls - 1) * options.probeTimeoutMs >= toleranceMs && !isolation?.delaysVerdict(row)
      if (!isSame || isDue) this.#absent.delete(peer)
      else this.#call(row, absentee)
      // A silent member is suspected before it is declared dead. If gossip still reaches it, it can refute the
      // suspicion.
      if (isDue) this.#rules.onDead({ tag: SWIM_TAGS.dead, incarnation, node, from }, row, table.alive > 1)
      else if (isSame && calls >= 2 && table.isAlive(row))
        this.#rules.accuse({ tag: SWIM_TAGS.suspect, incarnation, node, from })
    }
    if (this.#absent.size === 0) this.#rounds = 0
    else env.setTimer(options.probeTimeoutMs, TIMER.rollCall, 0)
  }

  #call(row: Row, absentee: Absentee): void {
    const { env, table, options, transports, node: sourceNode } = this.#context
    const target = table.peer(row)
    const fields = { sequence: absentee.sequence, node: absentee.node, source: env.self, sourceNode }
    env.send(target, { ...fields, tag: SWIM_TAGS.ping }, transports.channelTo(target))
    if (absentee.calls++ === 0) return
    const isPresent = (other: Row): boolean => table.isAlive(other) && !this.#absent.get(table.peer(other))?.calls
    const request: IndirectPing = { ...fields, tag: SWIM_TAGS.indirectPing, target, nack: false }
    for (const helper of this.#context.sample(options.indirectChecks, isPresent))
      env.send(table.peer(helper), request, transports.channelTo(table.peer(helper)))
    const isLast = absentee.calls - 1 === Math.ceil(options.pauseToleranceMs / options.probeTimeoutMs)
    if (options.streamPing && (absentee.calls === 2 || isLast))
      env.send(target, { ...fields, tag: SWIM_TAGS.streamPing, expectsReply: true } as StreamPing, 'stream')
  }
}
