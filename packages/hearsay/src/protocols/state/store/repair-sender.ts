import type { Env, PeerId } from '../../../core/env.ts'
import { type FetchRequest, STORE_TAGS, type StoreMessage } from './messages.ts'
import type { RateLimitedSender } from './rate-limited-sender.ts'
import { inBatches } from './batches.ts'
import type { RepairPriority } from './repair-priority.ts'

/** Batches sent per tick, which is less than a connection buffers at once. */
const MAX_BATCHES_PER_TICK = 4
/** Maximum number of peers served concurrently. Other peers retry. */
const MAX_RESPONSES = 64

/** The remaining response to one peer's fetch request. */
interface FetchResponse {
  readonly requestId: number
  /** The number of batches sent. */
  sent: number
  readonly batches: Iterator<Uint8Array[], void>
  /** Read ahead, so that the last batch can be marked as last. */
  next: Uint8Array[] | undefined
}

/** Serves fetch requests round-robin, one batch per peer at a time, as fast as the bandwidth limit allows. */
export class RepairSender {
  readonly #env: Env<StoreMessage>
  readonly #timer: number
  readonly #priority: RepairPriority
  readonly #sender: RateLimitedSender
  readonly #responses = new Map<PeerId, FetchResponse>()
  #isWaiting = false

  /** @param timer - The timer kind for which the owner must call {@link onTimer}. */
  constructor(env: Env<StoreMessage>, timer: number, priority: RepairPriority, sender: RateLimitedSender) {
    this.#env = env
    this.#timer = timer
    this.#priority = priority
    this.#sender = sender
  }

  onFetchRequest(from: PeerId, { requestId, ids }: FetchRequest): void {
    const known = this.#responses.get(from)
    if (known?.requestId === requestId || (known === undefined && this.#responses.size >= MAX_RESPONSES)) return
    const batches = inBatches(this.#priority.inOrder(ids))
    this.#responses.set(from, { requestId, sent: 0, batches, next: batches.next().value ?? [] })
    if (!this.#isWaiting) this.#serve()
  }

  onTimer(): void {
    this.#isWaiting = false
    this.#serve()
  }

  #serve(): void {
    let sent = 0
    for (const [peer, response] of this.#responses) {
      const { waitMs } = this.#sender
      if (waitMs > 0 || sent++ === MAX_BATCHES_PER_TICK) return this.#wait(Math.max(1, waitMs))
      this.#responses.delete(peer)
      this.#sendNext(peer, response)
      if (response.next !== undefined) this.#responses.set(peer, response) // moves the peer to the end of the queue
    }
  }

  #wait(ms: number): void {
    this.#isWaiting = true
    this.#env.setTimer(ms, this.#timer, 0)
  }

  #sendNext(peer: PeerId, response: FetchResponse): void {
    const records = response.next ?? []
    response.next = response.batches.next().value ?? undefined
    const [number, isLast] = [response.sent++, response.next === undefined]
    this.#sender.send(peer, { tag: STORE_TAGS.batch, requestId: response.requestId, records, number, isLast })
  }
}
