import { ownBytes } from '../own-bytes.ts'
import type { Query } from '../../protocols/membership/serf/messages.ts'
import { HearsayError } from '../errors.ts'

/** What a query that has come needs of its node. */
export interface Responder {
  /** Milliseconds of the node's clock. */
  now(): number
  /** @throws HearsayError ERR_TOO_LARGE, ERR_CLOSED */
  respond(payload: Uint8Array): void
}

/** A question of a member. Whoever has nothing to say lets it pass. */
export class ReceivedQuery {
  /** Unique among the queries that reach this node. */
  readonly id: string
  readonly name: string
  readonly payload: Uint8Array
  /** Who asks, by name; empty for members older than Serf 0.9. */
  readonly from: string
  /** Lamport time of the query. */
  readonly ltime: number
  readonly #deadline: number
  readonly #responder: Responder
  #isAnswered = false

  /** @internal */
  constructor(query: Query, deadline: number, responder: Responder) {
    this.id = `${query.ltime}-${query.id}`
    this.name = query.name
    this.payload = query.payload
    this.from = query.sourceNode
    this.ltime = query.ltime
    this.#deadline = deadline
    this.#responder = responder
  }

  /** How long an answer is still waited for, ms; 0 when it is too late. */
  get remainingMs(): number {
    return Math.max(0, this.#deadline - this.#responder.now())
  }

  /**
   * Answers, once.
   * @throws HearsayError ERR_TOO_LATE when nobody waits any more, ERR_ANSWERED the second time, ERR_TOO_LARGE for more
   *   than about 950 bytes, ERR_CLOSED
   */
  respond(payload: string | Uint8Array = ''): void {
    if (this.#isAnswered) throw new HearsayError('ERR_ANSWERED', `query "${this.name}" was answered already`)
    if (this.remainingMs === 0) {
      const advice = 'ask with a longer timeout, or look at remainingMs'
      throw new HearsayError('ERR_TOO_LATE', `nobody waits for an answer to query "${this.name}" any more: ${advice}`)
    }
    this.#responder.respond(ownBytes(payload))
    this.#isAnswered = true
  }
}
