import { ByteReader, copyString } from 'hearsay-common'
import type { Backups, OpenRing } from '../ring/index.ts'
import { type CallOptions, MAX_TIMEOUT_MS, type MapClient } from './client.ts'
import { applyCount, type Count, RecentCounts, readSum, type Sum, sumOf } from './count.ts'
import type { MapService } from './map-service.ts'
import { COUNTS, isLazy, OPERATIONS, type Operation, plain, readTtl } from './wire.ts'

/** How a process asks a key's backup for the count from which it continues. */
const ASK_BACKUP: CallOptions = { timeoutMs: 25, isUnordered: true }

/** How long a limiter's operations wait, in milliseconds. */
export interface CountLimits {
  /** For a silent owner, before this node counts by itself. */
  readonly silenceMs: number
  /** For `set` and `reset`, which are ordinary writes. */
  readonly writeMs: number | undefined
}

/** The requests of a key that this node has counted itself. */
interface Backlog {
  /** Resolves when the backup has been asked. */
  readonly ready: Promise<void>
  /** How many of them are on their way to the owner. */
  sent: number
  /** The sum of the later ones in the current window. */
  unsent: Operation | undefined
}

/**
 * The counters of the rate limiters. While a key's owner is slow, this node continues from the backup's count or its own last
 * one, and sends the sum of its changes when the owner answers again. A request counts only in the window in which it was
 * answered, so each has a deadline on the ring's clock.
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

  /** Runs a `count` operation. Resolves with the new count, or for `reset` with the old one. */
  run(given: string, operation: Operation, { silenceMs, writeMs }: CountLimits): Promise<Sum | undefined> {
    const key = copyString(given)
    const backlog = this.#backlogs.get(key)
    if (!isLazy(operation)) {
      if (backlog !== undefined) backlog.unsent = undefined
      this.#countLocally(key, operation)
      return this.#send(key, operation, { timeoutMs: writeMs, failsFast: true }).then(readSum)
    }
    if (backlog === undefined && this.#backlogs.size < this.#known.capacity) return this.#ask(key, operation, silenceMs)
    const refusal = this.#client.checkReachable()
    if (refusal !== undefined) return Promise.reject(refusal)
    if (backlog === undefined) return Promise.resolve(this.#countLocally(key, operation))
    backlog.sent++ // so that the backlog lasts until it has this request
    return backlog.ready
      .then(() => this.#countLocally(key, operation, backlog))
      .finally(() => this.#release(key, backlog))
  }

  #ask(key: string, operation: Operation, afterMs: number): Promise<Sum | undefined> {
    return new Promise((resolve, reject) => {
      let backlog: Backlog | undefined
      const run = (): void => {
        backlog = this.#backlogs.get(key) ?? { ready: this.#askBackup(key), sent: 0, unsent: undefined }
        backlog.sent++
        this.#backlogs.set(key, backlog)
        this.#ring.context.warn('ERR_TIMEOUT', 'the owner of a count is slow, so this process counts alone meanwhile')
        resolve(backlog.ready.then(() => this.#countLocally(key, operation)))
      }
      const options = { timeoutMs: MAX_TIMEOUT_MS, failsFast: true, fallback: { afterMs, run } }
      const onResponse = (response: Uint8Array): void => {
        if (backlog !== undefined) return this.#release(key, backlog)
        if (response.length === 1) return send(operation) // it has missed its deadline, and belongs to the next window
        const sum = readSum(response)
        this.#known.set(key, sum && { ...sum, expiresAt: this.#now() + sum.ttlMs })
        resolve(sum)
      }
      const onError = (error: Error): void => (backlog === undefined ? reject(error) : this.#release(key, backlog))
      const send = (next: Operation): void => void this.#send(key, next, options).then(onResponse).catch(onError)
      send(this.#until(operation, afterMs, Math.max(afterMs, this.#leftMs(key) ?? operation.ttlMs)))
    })
  }

  async #askBackup(key: string): Promise<void> {
    try {
      const reader = new ByteReader(await this.#send(key, plain(OPERATIONS.peek), ASK_BACKUP))
      if (reader.isAtEnd) return
      reader.integer('a version')
      const count = this.#service.decodeCount(this.#now() + readTtl(reader), reader.rest())
      const known = this.#known.get(key, this.#now())
      if (known === undefined || count.isBlocked || count.value > known.value) this.#known.set(key, count)
    } catch {
      // this node's last count remains
    }
  }

  /** @param backlog - Takes the operation, if that has not been sent. */
  #countLocally(key: string, operation: Operation, backlog?: Backlog): Sum | undefined {
    const now = this.#now()
    const before = this.#known.get(key, now)
    const after = applyCount(before, operation, now)
    this.#known.set(key, after)
    if (backlog !== undefined && operation.condition !== COUNTS.read)
      backlog.unsent = combine(before && backlog.unsent, operation)
    return after && sumOf(after, now)
  }

  /** Sends the rest of a key's backlog once the owner has answered the earlier requests. */
  #release(key: string, backlog: Backlog): void {
    if (--backlog.sent > 0) return
    const { unsent } = backlog
    const leftMs = this.#leftMs(key)
    this.#backlogs.delete(key)
    if (unsent === undefined || leftMs === undefined || this.#ring.isClosed) return
    // The warning about the slow owner covers a failure.
    this.#send(key, this.#until(unsent, -Infinity, leftMs), { timeoutMs: MAX_TIMEOUT_MS }).catch(() => {})
  }

  #until({ type, condition, ttlMs, argument, penalty }: Operation, lateMs: number, leftMs: number): Operation {
    const { time } = (this.#ring.backups as Backups).replication
    return { type, condition, ttlMs, argument, penalty, lateAt: time + 1000 * lateMs, deadline: time + 1000 * leftMs }
  }

  #leftMs(key: string): number | undefined {
    const now = this.#now()
    const count = this.#known.get(key, now)
    return count && count.expiresAt - now
  }

  #now(): number {
    return this.#ring.context.host.elapsed()
  }

  #send(key: string, operation: Operation, options: CallOptions): Promise<Uint8Array> {
    return Promise.resolve(this.#client.run(key, operation, options))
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
