import { mayRunNow, takeTurn } from '../clients/turns.ts'
import { TurnQueue } from '../turn-queue.ts'
import { durationParam, indexParam, isConsistentRead } from './query.ts'
import { ConsulError, type ConsulRequest, type ConsulResponse } from './route.ts'

/** Calls `wake` whenever a resource may have changed. Returns a function that ends the subscription. */
export type Subscribe = (wake: () => void) => () => void

/** A resource that a blocking query can wait for. */
export interface IndexSource {
  /** Returns the resource's current index. */
  index(): number | Promise<number>
  readonly subscribe: Subscribe
}

/**
 * Whether the agent is connected to the cluster, and the time since it last heard from a peer. Responses to Consul
 * queries report both values in their headers.
 */
export interface Contact {
  readonly isConnected: boolean
  readonly lastContactMs: number
}

const DEFAULT_WAIT_MS = 300_000
const MAX_WAIT_MS = 600_000
/** Changes that occur within this interval are combined into one response. */
const COALESCE_MS = 20
const WAKES_PER_TURN = 32

/** Consul's blocking queries: requests that wait for a resource to change. */
export class BlockingQueries {
  readonly #contact: () => Contact
  readonly #woken = new TurnQueue(WAKES_PER_TURN, COALESCE_MS)
  #waiters = 0

  constructor(contact: () => Contact) {
    this.#contact = contact
  }

  /** Whether the agent is in contact with most of its cluster. */
  get isConnected(): boolean {
    return this.#contact().isConnected
  }

  /** The number of requests that are waiting. */
  get waiters(): number {
    return this.#waiters
  }

  /**
   * Runs a blocking query: waits while the resource's index equals `?index`, then returns the result of `read`. Also
   * fills in Consul's query headers, unless `read` has set them.
   *
   * @throws ConsulError 400 for invalid parameters.
   */
  async run(
    request: ConsulRequest,
    source: IndexSource,
    read: () => ConsulResponse | Promise<ConsulResponse>,
  ): Promise<ConsulResponse> {
    const consistency = isConsistentRead(request) ? 'consistent' : 'stale'
    waitParam(request)
    if (request.query.has('max_stale'))
      durationParam(request, 'max_stale', `Invalid max_stale value "${request.query.get('max_stale')}"`)
    const seen = Number(indexParam(request))
    const index = async (): Promise<number> => Math.max(1, await source.index())
    if (seen > 0) await this.wait(request, async () => (await index()) !== seen, source.subscribe)
    const current = await index() // read first, so that the body is at least as new as the index
    const response = await read()
    const { isConnected, lastContactMs } = this.#contact()
    const headers = {
      'X-Consul-Index': String(current),
      'X-Consul-KnownLeader': String(isConnected),
      'X-Consul-LastContact': String(Math.round(lastContactMs)),
      'X-Consul-Effective-Consistency': consistency,
    }
    return Object.assign({}, response, { headers: Object.assign(headers, response.headers) }) // faster than spreads
  }

  /**
   * Resolves when `hasChanged` is true, `?wait` has passed, the client has disconnected or the agent is stopping.
   *
   * @throws ConsulError 400 for an invalid `?wait`. Also throws the signal's abort reason if that is a `ConsulError`.
   */
  async wait(
    request: ConsulRequest,
    hasChanged: () => boolean | Promise<boolean>,
    subscribe: Subscribe,
  ): Promise<void> {
    const waitMs = waitParam(request)
    const { signal } = request
    const state = { isOver: signal.aborted, isDirty: false }
    let resume = (): void => {}
    const end = (): void => {
      state.isOver = true
      resume()
    }
    const recheck = (): void => {
      state.isDirty = true
      resume()
    }
    const unsubscribe = subscribe(() => this.#woken.add(recheck))
    const deadline = setTimeout(end, Math.ceil(waitMs + (Math.random() * waitMs) / 16))
    signal.addEventListener('abort', end)
    try {
      while (!state.isOver && !(await hasChanged())) {
        if (!state.isDirty && !state.isOver) await this.#park((resolve) => (resume = resolve))
        if (!mayRunNow()) await takeTurn(request.client, signal)
        state.isDirty = false
      }
      if (signal.reason instanceof ConsulError) throw signal.reason // no client would read the response
    } finally {
      clearTimeout(deadline)
      this.#woken.delete(recheck)
      signal.removeEventListener('abort', end)
      unsubscribe()
    }
  }

  async #park(executor: (resolve: () => void) => void): Promise<void> {
    this.#waiters++
    await new Promise<void>(executor)
    this.#waiters--
  }
}

/** Returns how long a blocking query waits, before jitter. @throws ConsulError 400 */
export function waitParam(request: ConsulRequest): number {
  const ms = durationParam(request, 'wait', 'Invalid wait time') ?? 0
  return ms > 0 ? Math.min(ms, MAX_WAIT_MS) : DEFAULT_WAIT_MS
}
