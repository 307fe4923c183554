import type { ReceivedQuery } from '../../../hearsay/src/node/queries/received-query.ts'

/** Queries that may wait for an answer of one client; beyond, the oldest can no more be answered. */
const MAX_OPEN = 1024

/** The queries that a client has been told of and may answer, by numbers of its own. */
export class OpenQueries {
  readonly #open = new Map<number, ReceivedQuery>()
  #lastId = 0

  /** @returns by which number the client may answer it */
  add(query: ReceivedQuery): number {
    for (const [id, { remainingMs }] of this.#open)
      if (remainingMs === 0 || this.#open.size >= MAX_OPEN) this.#open.delete(id)
    this.#open.set(++this.#lastId, query)
    return this.#lastId
  }

  /** A query that still waits. */
  find(id: number): ReceivedQuery | undefined {
    const query = this.#open.get(id)
    return query === undefined || query.remainingMs === 0 ? undefined : query
  }
}
