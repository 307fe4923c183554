import { randomFloat } from 'hearsay-common'
import type { UndeliverableEvent } from '../../core/event.ts'
import type { MemberView } from '../../core/ports.ts'
import type { SwimContext } from './context.ts'
import type { Row } from './members.ts'
import { type StreamAck, type StreamPing, type Suspect, SWIM_TAGS } from './messages.ts'
import { STREAM_PING_VERSION } from './versions.ts'

/** Receives the results of refusal checks. */
export interface RefusalListener {
  /** Called when the suspect has refused a connection from this node. The callback must accuse the suspect. */
  accuse(suspect: Suspect): void
  /** Called when the suspect has refused this node's final connection attempt. */
  confirmExit(row: Row): void
}

/** The average number of members that double-check a report of a refused connection. */
const WITNESSES = 3
/** The limit on concurrent checks. */
const MAX_CHECKS = 64

/**
 * Treats "connection refused" as evidence that a process has exited. Several members must see the refusal before the
 * suspect is declared dead (see docs/internals/design.md#a-refused-connection-is-evidence).
 */
export class RefusalEvidence {
  readonly #context: SwimContext
  readonly #nextSequence: () => number
  readonly #listener: RefusalListener
  /**
   * Maps the sequence number of each pending TCP ping to a callback. The callback runs if the connection is refused.
   */
  #checks: Map<number, () => void> | undefined

  constructor(context: SwimContext, nextSequence: () => number, listener: RefusalListener) {
    this.#context = context
    this.#nextSequence = nextSequence
    this.#listener = listener
  }

  /**
   * Handles another member's report that a suspect refused a connection. Decides at random whether to verify the
   * report.
   */
  onWitness(row: Row): void {
    const { live, random } = this.#context
    const others = Math.max(1, live - 2) // excluding this node and the suspect
    if (randomFloat(random) < WITNESSES / others) this.check(row, false)
  }

  check(row: Row, isFinal: boolean): void {
    const { table } = this.#context
    const member = table.view(row)
    if (table.maxVersion(row) >= STREAM_PING_VERSION) this.ping(member, () => this.#onRefused(row, member, isFinal))
  }

  /** Sends a TCP ping, unless `maxChecks` pings are already in progress. */
  ping({ node, peer }: Pick<MemberView, 'node' | 'peer'>, onRefused: () => void, maxChecks: number = MAX_CHECKS): void {
    const { env, node: sourceNode } = this.#context
    this.#checks ??= new Map()
    if (this.#checks.size >= maxChecks) return
    const sequence = this.#nextSequence()
    this.#checks.set(sequence, onRefused)
    const ping: StreamPing = {
      tag: SWIM_TAGS.streamPing,
      expectsReply: true,
      sequence,
      node,
      source: env.self,
      sourceNode,
    }
    env.send(peer, ping, 'stream')
  }

  /** Handles the ack of a TCP ping. Cancels the pending check, because the connection was not refused. */
  onStreamAck({ sequence }: StreamAck): void {
    this.#checks?.delete(sequence)
  }

  onUndeliverable({ message, refused }: UndeliverableEvent): void {
    const { tag, sequence } = message as StreamPing
    const check = tag === SWIM_TAGS.streamPing ? this.#checks?.get(sequence) : undefined
    if (check === undefined) return
    this.#checks?.delete(sequence)
    if (refused) check()
  }

  #onRefused(row: Row, { node, incarnation }: MemberView, isFinal: boolean): void {
    const { table, node: self } = this.#context
    const isSameInstance = table.find(node) === row && table.incarnation(row) === incarnation
    if (!isSameInstance || table.suspicion(row) === undefined) return // the suspect has refuted or restarted
    if (isFinal) this.#listener.confirmExit(row)
    else this.#listener.accuse({ tag: SWIM_TAGS.suspect, incarnation, node, from: self, refused: true })
  }
}
