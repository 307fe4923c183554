import type { SwimContext } from './context.ts'
import type { Gossiper } from './gossiper.ts'
import type { Row } from './members.ts'
import { type IndirectPing, type Ping, SWIM_TAGS } from './messages.ts'
import type { Suspicion } from './suspicion.ts'

/** How many members are asked to ping a suspect and vote on whether it is dead. The Rapid paper calls this K. */
const OBSERVERS = 5
/** The minimum number of observers, because a single observer could itself be faulty. */
const MIN_OBSERVERS = 2

/** One round in which a suspect's observers vote on whether it is dead. */
interface Poll {
  readonly row: Row
  readonly suspicion: Suspicion
  readonly startedAt: number
  /** How many more nacks are needed to declare the suspect dead. */
  missing: number
}

/**
 * Decides by vote whether a suspect is dead. This node and a few random members (the observers) ping the suspect. One
 * ack clears the suspect, and nacks from a majority declare it dead. The method is from Rapid (Suresh et al., "Stable
 * and Consistent Membership at Scale with Rapid", USENIX ATC 2018, section 4).
 *
 * Observers must send nacks much later than acks, so that this node reads an ack first even when it is overloaded. A
 * node that is cut off receives no nacks, so it cannot declare a member dead by vote (see docs/internals/design.md#observers-decide-after-the-pause-tolerance).
 */
export class Observers {
  readonly #context: SwimContext
  readonly #gossip: Gossiper
  readonly #nextSequence: () => number
  /**
   * The open polls, by ping sequence number. Each observer gets its own sequence number, so an observer can vote only
   * once.
   */
  readonly #polls = new Map<number, Poll>()

  constructor(context: SwimContext, gossip: Gossiper, nextSequence: () => number) {
    this.#context = context
    this.#gossip = gossip
    this.#nextSequence = nextSequence
  }

  /**
   * Asks random observers to ping a suspect. Returns `false` if there are too few members to ask.
   * @param isOverdue - Whether the suspicion has timed out. After the timeout, one nack is enough for a verdict. A nack
   *   proves that this node can still receive messages.
   */
  poll(row: Row, suspicion: Suspicion, isOverdue: boolean): boolean {
    const { env, table, node: sourceNode } = this.#context
    for (const [sequence, poll] of this.#polls) if (!this.#isOpen(poll)) this.#polls.delete(sequence)
    const observers = this.#context.sample(OBSERVERS, (other) => table.isAlive(other))
    if (observers.length < (isOverdue ? 1 : MIN_OBSERVERS)) return false
    const missing = isOverdue ? 1 : Math.floor(observers.length / 2) + 1
    const poll = { row, suspicion, startedAt: env.now(), missing }
    const target = table.peer(row)
    const fields = (): Omit<Ping, 'tag'> => {
      const sequence = this.#nextSequence()
      this.#polls.set(sequence, poll)
      return { sequence, node: table.node(row), source: env.self, sourceNode }
    }
    this.#gossip.sendTo(target, { ...fields(), tag: SWIM_TAGS.ping })
    for (const observer of observers) {
      const request: IndirectPing = { ...fields(), tag: SWIM_TAGS.indirectPing, target, nack: true }
      this.#gossip.sendTo(table.peer(observer), request)
      if (observers.length < OBSERVERS) this.#gossip.sendTo(table.peer(observer), request) // few votes can be spared
    }
    return true
  }

  /** Handles an ack. If it answers an open poll, ends the poll and returns the suspect. */
  onAck(sequence: number): Row | undefined {
    const poll = this.#polls.get(sequence)
    if (poll === undefined || !this.#isOpen(poll)) return undefined
    poll.missing = 0
    return poll.row
  }

  /**
   * Counts a nack. Returns the suspect once a majority of its observers have sent nacks. Nacks in the first half of the
   * probe timeout are ignored, because an ack may still follow.
   */
  onNack(sequence: number): Row | undefined {
    const { env, options } = this.#context
    const poll = this.#polls.get(sequence)
    if (poll === undefined || env.now() - poll.startedAt < options.probeTimeoutMs / 2) return undefined
    this.#polls.delete(sequence)
    return this.#isOpen(poll) && --poll.missing === 0 ? poll.row : undefined
  }

  #isOpen({ row, suspicion, missing }: Poll): boolean {
    return missing > 0 && this.#context.table.suspicion(row) === suspicion
  }
}
