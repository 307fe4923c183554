import { randomInt } from 'hearsay-common'
import type { PeerId } from '../../core/env.ts'
import type { SwimContext } from './context.ts'
import { suspicionTimeoutMs } from './formulas.ts'
import { NO_ROW, type Row } from './members.ts'
import { type Dead, type IndirectPing, type Ping, type StreamPing, SWIM_TAGS } from './messages.ts'
import { STREAM_PING_VERSION } from './versions.ts'

/** A roll call starts by pinging this many members. This sample shows whether most of the cluster is silent. */
const SAMPLE_SIZE = 16
/** The maximum number of members in one roll call. A larger cluster needs several roll calls. */
const MAX_ROLL = 1024
/**
 * A roll call stops once this fraction of the pinged members has answered. Any dead members are left for normal probes
 * to detect.
 */
const ENOUGH_SURVIVORS = 0.4
/** A roll call pings every silent member once within this many protocol periods. */
const PASS_PERIODS = 6
/**
 * The minimum number of pings per member. This number allows at least one ping of each kind: direct, indirect and TCP.
 */
const MIN_CALLS = 4
/** Once a member has answered, and this node is not cut off, the roll call's timeout is multiplied by this factor. */
const WITNESSED_TIMEOUT = 2 / 3

/** A member that has not answered. */
interface Absentee {
  readonly node: string
  readonly incarnation: number
  calls: number
}

/**
 * Quickly finds the dead members when most of the cluster has failed. A roll call pings all members repeatedly, and
 * reports those that stay silent (see docs/internals/design.md#a-roll-call-detects-the-loss-of-most-members).
 */
export class RollCall {
  readonly #context: SwimContext
  readonly #nextSequence: () => number
  /** The members that have not answered, keyed by ping sequence number. The oldest ping comes first. */
  readonly #absent = new Map<number, Absentee>()
  /** The ping sequence number of each member in the roll call, by peer id. */
  readonly #sequences = new Map<PeerId, number>()
  readonly #present = new Map<string, PeerId>()
  readonly #timeoutPeriods: number
  /** The current time, counted in protocol periods. It does not advance while this node cannot probe. */
  #period = 0
  #lastAnswerPeriod = 0
  #called = 0

  constructor(context: SwimContext, nextSequence: () => number) {
    const { options, size } = context
    this.#context = context
    this.#nextSequence = nextSequence
    this.#timeoutPeriods = options.suspicionMaxTimeoutMult * suspicionTimeoutMs(options.suspicionMult, size, 1)
    this.#enroll(SAMPLE_SIZE)
  }

  /** Handles an ack of any kind. */
  onAck(sequence: number): void {
    const { table } = this.#context
    const absentee = this.#absent.get(sequence)
    if (absentee === undefined) return
    this.#absent.delete(sequence)
    this.#lastAnswerPeriod = this.#period
    const row = this.#rowOf(absentee)
    if (row !== NO_ROW) this.#present.set(absentee.node, table.peer(row))
  }

  /**
   * Treats any message from a member as an answer to the roll call, because an overloaded node might read the actual
   * ack too late.
   */
  onTraffic(from: PeerId): void {
    const sequence = this.#sequences.get(from)
    if (sequence !== undefined) this.onAck(sequence)
  }

  /**
   * Runs one protocol period. If the roll call ends, returns a `Dead` message for each silent member. Otherwise returns
   * `undefined`.
   */
  onPeriod(): readonly Dead[] | undefined {
    if (this.#present.size > ENOUGH_SURVIVORS * this.#called) return []
    if (this.#period === 2) this.#enroll(MAX_ROLL)
    for (const [sequence, absentee] of this.#absent) if (this.#rowOf(absentee) === NO_ROW) this.#absent.delete(sequence)
    if (this.#isOver()) {
      const from = this.#context.node
      return [...this.#absent.values()].map(({ node, incarnation }) => ({
        tag: SWIM_TAGS.dead,
        incarnation,
        node,
        from,
      }))
    }
    this.#period++
    const count = Math.max(SAMPLE_SIZE, Math.ceil(this.#absent.size / PASS_PERIODS))
    for (const [sequence, absentee] of [...this.#absent].slice(0, count)) {
      this.#absent.delete(sequence)
      this.#absent.set(sequence, absentee)
      this.#call(sequence, absentee)
    }
    return undefined
  }

  /**
   * Returns whether the roll call is over. Any answer extends the roll call until every silent member has been pinged
   * again, because the network may have just healed.
   */
  #isOver(): boolean {
    if (this.#absent.size === 0) return true
    const isWitnessed = this.#present.size > 0 && this.#context.isolation?.isCutOff !== true
    const timeout = this.#timeoutPeriods * (isWitnessed ? WITNESSED_TIMEOUT : 1)
    const tolerance = this.#context.tolerancePeriods + 2 + PASS_PERIODS // counted from the last member's first call
    if (this.#period < Math.max(timeout, tolerance) || this.#period <= this.#lastAnswerPeriod + PASS_PERIODS)
      return false
    return [...this.#absent.values()].every(({ calls }) => calls >= MIN_CALLS)
  }

  #enroll(count: number): void {
    const { table } = this.#context
    const enrolled = new Set([...this.#present.keys(), ...[...this.#absent.values()].map(({ node }) => node)])
    const isMissing = (row: Row): boolean => table.isLive(row) && !enrolled.has(table.node(row))
    for (const row of this.#context.sample(count, isMissing)) {
      const sequence = this.#nextSequence()
      this.#absent.set(sequence, { node: table.node(row), incarnation: table.incarnation(row), calls: 0 })
      this.#sequences.set(table.peer(row), sequence)
    }
  }

  #call(sequence: number, absentee: Absentee): void {
    const { env, table, options, random, transports, node: sourceNode } = this.#context
    const row = this.#rowOf(absentee)
    const target = table.peer(row)
    const fields = { sequence, node: absentee.node, source: env.self, sourceNode }
    const calls = ++absentee.calls
    if (calls === 1) this.#called++
    if (calls === MIN_CALLS - 1 && options.streamPing && table.maxVersion(row) >= STREAM_PING_VERSION) {
      const ping: StreamPing = { ...fields, tag: SWIM_TAGS.streamPing, expectsReply: true }
      env.send(target, ping, 'stream')
    } else if (calls % MIN_CALLS === 0 && this.#present.size > 0) {
      const helper = [...this.#present.values()][randomInt(random, this.#present.size)] as PeerId
      const request: IndirectPing = { ...fields, tag: SWIM_TAGS.indirectPing, target, nack: false }
      env.send(helper, request, transports.channelTo(helper))
    } else {
      const ping: Ping = { ...fields, tag: SWIM_TAGS.ping, node: '' } // so that the acks do not use up gossip transmissions
      env.send(target, ping, 'datagram')
    }
  }

  /** Returns the row of a silent member, or `NO_ROW` if the member is gone or has raised its incarnation. */
  #rowOf({ node, incarnation }: Absentee): Row {
    const { table } = this.#context
    const row = table.find(node)
    return table.isLiveUpTo(row, incarnation) ? row : NO_ROW
  }
}
