import type { ReceivedQuery } from 'hearsay'

/** The maximum number of unanswered queries to keep for one client. If there are more, the oldest are dropped. */
const MAX_OPEN = 1024

/** The queries that one client can still respond to. Their ids are valid only on that client's connection. */
export class PendingRpcQueries {
  readonly #open = new Map<number, ReceivedQuery>()
  #lastId = 0

  /** Adds a query, and returns the id that the client uses to respond to it. */
  add(query: ReceivedQuery): number {
    for (const [id, { remainingMs }] of this.#open)
      if (remainingMs === 0 || this.#open.size >= MAX_OPEN) this.#open.delete(id)
    this.#open.set(++this.#lastId, query)
    return this.#lastId
  }

  /** Returns a query, unless it is unknown or has expired. */
  find(id: number): ReceivedQuery | undefined {
    const query = this.#open.get(id)
    return query === undefined || query.remainingMs === 0 ? undefined : query
  }
}
