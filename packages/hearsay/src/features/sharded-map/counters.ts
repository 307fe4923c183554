import { ByteReader, copyString } from 'hearsay-common'
import { shardOf } from '../../core/placement.ts'
import { type CallOptions, MAX_TIMEOUT_MS, type MapClient } from './client.ts'
import { applyCount, type Count, RecentCounts, readSum, type Sum, sumOf } from './count.ts'
import type { Holder } from './holder.ts'
import type { MapService } from './map-service.ts'
import { COUNTS, isLazy, OPERATIONS, type Operation, plain, readTtl } from './wire.ts'

/** How a process asks a key's backup for the count from which it continues. */
const ASK_BACKUP: CallOptions = { timeoutMs: 25, isUnordered: true }
/** A backup may lack the counts of this many milliseconds before its owner fell silent. */
const BACKUP_LAG_MS = 200

/** How long a limiter's operations wait, in milliseconds. */
export interface CountLimits {
  /** For a silent owner, before this node counts by itself. */
  readonly silenceMs: number
  /** For `set` and `reset`, which are ordinary writes. */
  readonly writeMs: number | undefined
}

/** The requests of a key that this node has counted itself. */
interface Backlog {
  /** Resolves when the backup has been asked, with whether the count from which this node continues is current. */
  readonly ready: Promise<boolean>
  /** The ring's clock at the first of them. */
  readonly since: number
  /** Whether they have caused a penalty, from a count that was current. */
  hasBlocked: boolean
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
  readonly #holder: Holder
  readonly #client: MapClient
  readonly #service: MapService
  readonly #known: RecentCounts<Count & { readonly at: number }>
  readonly #backlogs = new Map<string, Backlog>()

  constructor(holder: Holder, client: MapClient, service: MapService) {
    this.#holder = holder
    this.#client = client
    this.#service = service
    this.#known = new RecentCounts(holder.options.maxBytes)
  }

  /** Runs a `count` operation. Resolves with the new count, or for `reset` with the old one. */
  run(given: string, operation: Operation, { silenceMs, writeMs }: CountLimits): Promise<Sum | undefined> {
    const key = copyString(given)
    const backlog = this.#backlogs.get(key)
    if (!isLazy(operation)) {
      this.#countLocally(key, operation)
      return this.#send(key, operation, { timeoutMs: writeMs, failsFast: true }).then(readSum)
    }
    if (backlog === undefined && this.#backlogs.size < this.#known.capacity) return this.#ask(key, operation, silenceMs)
    const refusal = this.#client.checkReachable()
    if (refusal !== undefined) return Promise.reject(refusal)
    if (backlog === undefined) return Promise.resolve(this.#countLocally(key, operation))
    return this.#countWhenReady(key, operation, backlog, false)
  }

  async #countWhenReady(
    key: string,
    operation: Operation,
    backlog: Backlog,
    isSent: boolean,
  ): Promise<Sum | undefined> {
    backlog.sent++ // so that the backlog lasts until it has this request
    const isCurrent = await backlog.ready
    const sum = this.#countLocally(key, operation, backlog, isSent)
    backlog.hasBlocked &&= isCurrent
    this.#release(key, backlog)
    return sum
  }

  #ask(key: string, operation: Operation, afterMs: number): Promise<Sum | undefined> {
    return new Promise((resolve, reject) => {
      let backlog: Backlog | undefined
      const run = (): void => {
        backlog = this.#backlogs.get(key) ?? {
          ready: this.#askBackup(key),
          since: this.#time(),
          hasBlocked: false,
          sent: 0,
          unsent: undefined,
        }
        backlog.sent++
        this.#backlogs.set(key, backlog)
        this.#holder.context.warn('ERR_TIMEOUT', 'the owner of a count is slow, so this process counts alone meanwhile')
        resolve(this.#countWhenReady(key, operation, backlog, true))
      }
      const options = { timeoutMs: MAX_TIMEOUT_MS, failsFast: true, fallback: { afterMs, run } }
      const onResponse = (response: Uint8Array): void => {
        if (backlog !== undefined) return this.#release(key, backlog)
        if (response.length === 1) return send(operation) // it has missed its deadline, and belongs to the next window
        const sum = readSum(response)
        const at = this.#now()
        this.#known.set(key, sum && { value: sum.value, expiresAt: at + sum.ttlMs, isBlocked: sum.isBlocked, at })
        resolve(sum)
      }
      const onError = (error: Error): void => (backlog === undefined ? reject(error) : this.#release(key, backlog))
      const send = (next: Operation): void => void this.#send(key, next, options).then(onResponse).catch(onError)
      const now = this.#now()
      const leftMs = (this.#known.get(key, now)?.expiresAt ?? now + operation.ttlMs) - now
      send(this.#until(operation, this.#time() + 1000 * afterMs, Math.max(afterMs, leftMs)))
    })
  }

  async #askBackup(key: string): Promise<boolean> {
    const at = this.#now()
    const known = this.#known.get(key, at)
    const isFresh = known !== undefined && at - known.at < this.#client.silentMs(shardOf(key)) + BACKUP_LAG_MS
    try {
      const reader = new ByteReader(await this.#send(key, plain(OPERATIONS.peek), ASK_BACKUP))
      if (!reader.isAtEnd) reader.integer('a version')
      const count = reader.isAtEnd ? undefined : this.#service.decodeCount(at + readTtl(reader), reader.rest())
      if (!isFresh || count?.isBlocked === true || (count?.value ?? -Infinity) > known.value)
        this.#known.set(key, count && { ...count, at })
      return true
    } catch {
      return isFresh || known === undefined // another process may have reset an older count
    }
  }

  #countLocally(key: string, operation: Operation, backlog?: Backlog, isSent = true): Sum | undefined {
    const now = this.#now()
    const before = this.#known.get(key, now)
    const after = applyCount(before, operation, now)
    this.#known.set(key, after && { ...after, at: now })
    if (backlog !== undefined) {
      backlog.hasBlocked ||= after?.isBlocked === true && before?.isBlocked !== true
      if (before === undefined) backlog.unsent = undefined
      if (!isSent && operation.condition !== COUNTS.read) backlog.unsent = combine(backlog.unsent, operation)
    }
    return after && sumOf(after, now)
  }

  /** Sends the rest of a key's backlog once the owner has answered the earlier requests. */
  #release(key: string, backlog: Backlog): void {
    if (--backlog.sent > 0) return
    const now = this.#now()
    const count = this.#known.get(key, now)
    this.#backlogs.delete(key)
    if (count === undefined || this.#holder.isClosed) return
    const ttlMs = count.expiresAt - now
    const block = { type: OPERATIONS.count, condition: COUNTS.block, ttlMs, argument: count.value }
    const late = backlog.hasBlocked && count.isBlocked ? block : backlog.unsent
    // The warning about the slow owner covers a failure.
    if (late) this.#send(key, this.#until(late, backlog.since, ttlMs), { timeoutMs: MAX_TIMEOUT_MS }).catch(() => {})
  }

  #until({ type, condition, ttlMs, argument, penalty }: Operation, lateAt: number, leftMs: number): Operation {
    return { type, condition, ttlMs, argument, penalty, lateAt, deadline: this.#time() + 1000 * leftMs }
  }

  #time(): number {
    return this.#holder.shards.time
  }

  #now(): number {
    return this.#holder.context.host.elapsed()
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
