import { BoundedMap } from 'hearsay-common'

/** The announcement state for one neighbor. */
export class AnnounceLink {
  readonly #limit: number
  /**
   * The state of each item id. It is `KNOWN` if the neighbor has the item, and `QUEUED` if the item is waiting to be
   * announced. Any other value is the number of times that the item was sent to the neighbor.
   */
  readonly #states: BoundedMap<number, number>
  #queue: number[] = []
  /** The message ids for the next reconciliation round. The neighbor might lack these messages. */
  readonly #toReconcile = new Set<number>()
  /** Whether a timer is running to flush the queue. */
  isFlushScheduled = false

  /** @param limit - Limits both the number of tracked ids and the length of the announcement queue. */
  constructor(limit: number) {
    this.#limit = limit
    this.#states = new BoundedMap(limit)
  }

  /** The number of queued announcements. */
  get queued(): number {
    return this.#queue.length
  }

  /** Records that the neighbor has a message. Returns `true` if that was already known. */
  markKnown(id: number): boolean {
    const wasKnown = this.#states.get(id) === KNOWN
    this.#states.set(id, KNOWN)
    this.#toReconcile.delete(id)
    return wasKnown
  }

  /**
   * Adds an id to the next reconciliation round, unless the neighbor has the item or an announcement is already queued.
   */
  addToReconcile(id: number): void {
    const state = this.#states.get(id)
    if (state !== KNOWN && state !== QUEUED && this.#toReconcile.size < this.#limit) this.#toReconcile.add(id)
  }

  /** Adds an id to the next reconciliation round, even if the neighbor has the item. */
  forceReconcile(id: number): void {
    if (this.#toReconcile.size < this.#limit) this.#toReconcile.add(id)
  }

  /** Removes and returns the ids to reconcile. */
  takeToReconcile(): number[] {
    const ids = [...this.#toReconcile]
    this.#toReconcile.clear()
    return ids
  }

  /**
   * Queues an announcement unless the neighbor has the message. If the queue is full, drops the announcement. That is
   * safe, because retained messages are re-announced periodically.
   */
  queue(id: number): void {
    const state = this.#states.get(id)
    if (state === KNOWN || state === QUEUED || this.#queue.length >= this.#limit) return
    this.#states.set(id, QUEUED)
    this.#queue.push(id)
  }

  /** Empties the announcement queue. Marks the queued ids as announced, and returns them. */
  takeQueue(): number[] {
    const ids = this.#queue.filter((id) => this.#states.get(id) === QUEUED)
    for (const id of ids) this.markAnnounced(id)
    this.#queue = []
    return ids
  }

  /** Records that an id was announced. The neighbor is then allowed to request it. */
  markAnnounced(id: number): void {
    if (this.#states.get(id) !== KNOWN) this.#states.set(id, 0)
  }

  /**
   * Records a request for `id`, and returns whether to answer it. A request is answered only if the id was announced,
   * and only a few times per id.
   */
  serve(id: number): boolean {
    const served = this.#states.get(id)
    if (served === undefined || served < 0 || served >= MAX_SERVED) return false
    this.#states.set(id, served + 1)
    return true
  }
}

const KNOWN = -1
const QUEUED = -2
/** How many times a neighbor may request an announced message. Retries are allowed because datagrams get lost. */
const MAX_SERVED = 3
