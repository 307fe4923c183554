import type { OpenRing } from '../ring/index.ts'
import { type CallOptions, MAX_TIMEOUT_MS, type MapClient, MOVING_MS } from './client.ts'
import { applyCount, type Count, RecentCounts } from './count.ts'
import type { MapService } from './map-service.ts'
import { COUNTS, type Operation, readSum, roundTtl } from './wire.ts'

/** A count, and the time until its window ends. */
export interface Sum {
  readonly value: number
  readonly ttlMs: number
}

/** The changes of a key that this node has answered itself. */
interface Backlog {
  /** How many of them are on their way to the owner. */
  sent: number
  /** The later ones, as one `set` or `reset`, and one `add` or `refund`. */
  replacement?: Operation | undefined
  addition?: Operation | undefined
}

/**
 * The counters of the rate limiters. While a key's owner is slow, this node continues from the last count that it has seen,
 * and sends the sum of its changes when the owner answers again.
 */
export class Counters {
  readonly #ring: OpenRing
  readonly #client: MapClient
  readonly #service: MapService
  readonly #known: RecentCounts
  readonly #backlogs = new Map<string, Backlog>()

  constructor(ring: OpenRing, client: MapClient, service: MapService) {
    this.#ring = ring
    this.#client = client
    this.#service = service
    this.#known = new RecentCounts(service.maxBytes)
  }

  /**
   * Runs a `count` operation. Resolves with the new count, or for `reset` with the old one.
   * @param afterMs - How long a silent owner is awaited.
   */
  run(key: string, operation: Operation, afterMs: number): Promise<Sum | undefined> {
    return new Promise((resolve, reject) => {
      const backlog = this.#backlogs.get(key)
      if (backlog !== undefined || this.#backlogs.size >= this.#known.capacity) {
        const refusal = this.#client.checkReachable()
        return refusal === undefined ? resolve(this.#countLocally(key, operation, backlog)) : reject(refusal)
      }
      let late: Backlog | undefined
      const run = (): void => {
        late = this.#backlogs.get(key) ?? { sent: 0 }
        late.sent++
        this.#backlogs.set(key, late)
        this.#ring.context.warn('ERR_TIMEOUT', 'the owner of a count is slow, so this process counts alone meanwhile')
        resolve(this.#countLocally(key, operation, undefined))
      }
      const timeoutMs = Math.min(Math.max(operation.ttlMs, 2 * afterMs, 2 * MOVING_MS), MAX_TIMEOUT_MS)
      this.#send(key, operation, { timeoutMs, failsFast: true, fallback: { afterMs, run } }).then(
        (response) => {
          if (late !== undefined) return this.#onLateReply(key, late)
          try {
            resolve(this.#learn(key, operation, response))
          } catch (error) {
            reject(error as Error)
          }
        },
        (error: Error) => (late === undefined ? reject(error) : this.#onLateReply(key, late)),
      )
    })
  }

  #send(key: string, operation: Operation, options: CallOptions): Promise<Uint8Array> {
    return Promise.resolve(this.#client.run(key, operation, options))
  }

  #learn(key: string, { condition }: Operation, response: Uint8Array): Sum | undefined {
    const sum = response.length === 0 ? undefined : readSum(response)
    const expiresAt = this.#ring.context.host.elapsed() + (sum?.ttlMs ?? 0)
    this.#known.set(key, sum === undefined || condition === COUNTS.reset ? undefined : { value: sum.value, expiresAt })
    return sum
  }

  /** @param backlog - Takes the operation, if that has not been sent. */
  #countLocally(key: string, operation: Operation, backlog: Backlog | undefined): Sum | undefined {
    const now = this.#ring.context.host.elapsed()
    const { condition: kind } = operation
    const known = this.#known.get(key, now)
    const copy = backlog === undefined ? this.#service.copyOfCount(key) : undefined
    const before: Count | undefined = (copy?.value ?? -Infinity) > (known?.value ?? -Infinity) ? copy : known
    const after = applyCount(before, operation, now)
    this.#known.set(key, after)
    if (backlog !== undefined && kind !== COUNTS.read) {
      const isReplacement = kind === COUNTS.set || kind === COUNTS.reset
      if (isReplacement) backlog.replacement = operation
      backlog.addition = isReplacement ? undefined : combine(before && backlog.addition, operation)
    }
    const shown = kind === COUNTS.reset ? before : after
    return shown && { value: shown.value, ttlMs: roundTtl(shown.expiresAt - now) }
  }

  /** Sends the rest of a key's backlog. Counts whose window has ended are left out. */
  #onLateReply(key: string, backlog: Backlog): void {
    if (--backlog.sent > 0) return
    const now = this.#ring.context.host.elapsed()
    const ttlMs = (this.#known.get(key, now)?.expiresAt ?? now) - now
    const { replacement, addition } = backlog
    this.#backlogs.delete(key)
    for (const operation of [replacement, addition]) {
      if (operation === undefined || this.#ring.isClosed) continue
      const due =
        ttlMs > 0 ? { ...operation, ttlMs } : operation === replacement && { ...operation, condition: COUNTS.reset }
      if (due === false) continue
      const timeoutMs = Math.min(Math.max(due.ttlMs, MOVING_MS), MAX_TIMEOUT_MS)
      this.#send(key, due, { timeoutMs }).catch(() => {}) // the warning about the slow owner covers this
    }
  }
}

/** Returns one operation that adds the amounts of two. */
function combine(earlier: Operation | undefined, later: Operation): Operation {
  if (earlier === undefined) return later
  const argument = (earlier.argument as number) + (later.argument as number)
  const added = later.condition === COUNTS.add ? later : earlier
  const isRefund = argument < 0 && (earlier.condition === COUNTS.refund || later.condition === COUNTS.refund)
  return { ...added, argument, condition: isRefund ? COUNTS.refund : COUNTS.add }
}
