import { copyString, errorMessage, type HearsayError } from 'hearsay-common'
import { MAX_TIMEOUT_MS, type MapClient } from './client.ts'
import { applyCount, type Count, RecentCounts, readTotal, type Sum, sumOf, type Total } from './count.ts'
import type { Holder } from './holder.ts'
import type { MapService } from './map-service.ts'
import { shardOf } from './protocol/shards.ts'
import type { CallOptions } from './request.ts'
import { COUNTS, isLazy, OPERATIONS, type Operation, plain } from './wire.ts'

/** How often a process sends the requests that it has counted locally to the owners of their keys, in milliseconds. */
const SYNC_MS = 250
/** The options for reading a count from a backup while the owner is slow. Local counting continues from that value. */
const ASK_BACKUP: CallOptions = { timeoutMs: 25, isUnordered: true }
/** The options of an exact limiter's request. */
const EXACT: CallOptions = { failsFast: true }
/** How far a backup's counts may lag behind the owner's, in milliseconds. */
const BACKUP_LAG_MS = 200

/** How long a limiter's operations wait, in milliseconds. */
export interface CountLimits {
  /**
   * How long a request waits for a silent owner before this node counts it locally. With 0, no request waits. If it is
   * undefined, a request gets the owner's total or fails.
   */
  readonly silenceMs: number | undefined
  /** The timeout of `set` and `reset`, which are ordinary writes, and of all operations of an exact limiter. */
  readonly writeMs: number | undefined
}

/** The part of a key's count that this node has counted locally. The key's owner has not confirmed that part yet. */
interface Difference {
  /**
   * `unsent` is one operation that combines the requests not yet sent to the key's owner. `since` is the time of the
   * first of those requests, on the clock that the members share.
   */
  unsent: Operation | undefined
  since: number
  /** The number of operations that must end before `unsent` is sent. */
  awaited: number
  /**
   * Set while the key's owner is slow, and this node therefore reads the count from a backup. Resolves after that read,
   * with whether this node's count is up to date.
   */
  recovery: Promise<boolean> | undefined
  /** Whether the locally counted requests have triggered a penalty while this node's count was up to date. */
  hasBlocked: boolean
  /**
   * Whether `unsent` is sent without waiting for the periodic sync, so that the next request finds an exact total. It
   * is set after a penalty, and when the owner has been slow.
   */
  isUrgent: boolean
}

/**
 * The counters of the rate limiters.
 *
 * An exact limiter only asks the key's owner. An approximate limiter waits for a silent owner for at most `silenceMs`.
 * After that, this process counts the request in its own table. It later sends the owner a difference: the sum of the
 * requests that it has counted locally. The owner replies with the total, which updates the table.
 *
 * A difference identifies its window by two times on the map's clock. The owner drops the difference if that window
 * has ended or has been reset.
 */
export class Counters {
  readonly #holder: Holder
  readonly #client: MapClient
  readonly #service: MapService
  readonly #table: RecentCounts<Count & { readonly at: number }>
  readonly #differences = new Map<string, Difference>()
  #isSyncDue = false

  constructor(holder: Holder, client: MapClient, service: MapService) {
    this.#holder = holder
    this.#client = client
    this.#service = service
    this.#table = new RecentCounts(() => holder.shards.account.maxBytes)
  }

  /** Runs a `count` operation. Resolves with the new count, or for `reset` with the old one. */
  async run(given: string, operation: Operation, limits: CountLimits): Promise<Sum | undefined> {
    const { silenceMs, writeMs } = limits
    const exact = writeMs === undefined ? EXACT : { ...EXACT, timeoutMs: writeMs }
    if (silenceMs === undefined) return (await this.#send(given, operation, exact)).sum
    const key = copyString(given)
    const difference = this.#differences.get(key)
    if (!isLazy(operation)) {
      if (difference?.awaited === 0) this.#sendUnsent(key, difference)
      else if (difference !== undefined) difference.unsent = undefined
      this.#apply(key, operation)
      const { sum } = await this.#send(key, operation, { timeoutMs: writeMs, failsFast: true })
      this.#learn(key, operation.condition === COUNTS.reset ? undefined : sum)
      return sum
    }
    const hasRoom = difference !== undefined || this.#differences.size < this.#table.capacity
    const mayAsk = hasRoom || this.#client.silentMs(shardOf(key)) < silenceMs
    if (silenceMs > 0 && mayAsk && difference?.recovery === undefined) return this.#ask(key, operation, silenceMs)
    const refusal = this.#client.checkReachable()
    if (refusal !== undefined) throw refusal
    if (hasRoom) return this.#answer(key, operation, this.#open(key), false)
    this.#holder.context.warn(
      'ERR_OVERLOADED',
      'too many counts wait for their owners, so new ones stay in this process',
    )
    return this.#apply(key, operation)
  }

  get hasDifferences(): boolean {
    return this.#differences.size > 0
  }

  /**
   * Sends the locally counted requests to their keys' owners. Skips the keys that still have an operation in progress.
   */
  sync(): void {
    this.#isSyncDue = false
    for (const [key, difference] of this.#differences) if (difference.awaited === 0) this.#sendUnsent(key, difference)
  }

  #ask(key: string, operation: Operation, afterMs: number): Promise<Sum | undefined> {
    return new Promise((resolve, reject) => {
      let difference: Difference | undefined
      const run = (): void => {
        difference = this.#open(key)
        difference.awaited++
        difference.recovery ??= this.#askBackup(key)
        this.#holder.context.warn('ERR_TIMEOUT', 'the owner of a count is slow, so this process counts alone meanwhile')
        resolve(this.#answer(key, operation, difference, true))
      }
      const options = { timeoutMs: MAX_TIMEOUT_MS, failsFast: true, fallback: { afterMs, run } }
      const onTotal = ({ isCounted, sum }: Total): void => {
        if (difference !== undefined) return this.#release(key, difference)
        if (!isCounted) return send(operation) // it has not been answered yet, so it belongs to the next window
        resolve(this.#learn(key, sum))
      }
      const onError = (error: Error): void => (difference ? this.#release(key, difference) : reject(error))
      const send = (next: Operation): void => void this.#send(key, next, options).then(onTotal, onError)
      const now = this.#now()
      const leftMs = (this.#table.get(key, now)?.expiresAt ?? now + operation.ttlMs) - now
      send(this.#until(operation, this.#holder.shards.time + 1000 * afterMs, Math.max(afterMs, leftMs)))
    })
  }

  async #askBackup(key: string): Promise<boolean> {
    const at = this.#now()
    const known = this.#table.get(key, at)
    const isFresh = known !== undefined && at - known.at < this.#client.silentMs(shardOf(key)) + BACKUP_LAG_MS
    try {
      const entry = await this.#client.read(key, plain(OPERATIONS.peek), ASK_BACKUP)
      const count = entry && this.#service.decodeCount(at + entry.ttlMs, entry.value)
      if (!isFresh || count?.isBlocked === true || (count?.value ?? -Infinity) > known.value) this.#set(key, count)
      return true
    } catch {
      return isFresh || known === undefined // another process may have reset an older count
    }
  }

  /** Answers a request from this node's table. @param isSent - Whether it is already on its way to the owner. */
  async #answer(key: string, operation: Operation, difference: Difference, isSent: boolean): Promise<Sum | undefined> {
    difference.awaited++
    const isCurrent = difference.recovery !== undefined && (await difference.recovery)
    const before = this.#table.get(key, this.#now())
    const sum = this.#apply(key, operation)
    const hasBlocked = sum?.isBlocked === true && before?.isBlocked !== true
    difference.hasBlocked ||= isCurrent && hasBlocked
    difference.isUrgent ||= hasBlocked || difference.recovery !== undefined
    if (before === undefined) difference.unsent = undefined // those belong to a window that has ended
    if (difference.unsent === undefined && difference.recovery === undefined)
      difference.since = this.#holder.shards.time
    if (!isSent) difference.unsent = combine(difference.unsent, operation)
    this.#release(key, difference)
    return sum
  }

  #open(key: string): Difference {
    let difference = this.#differences.get(key)
    if (difference !== undefined) return difference
    const since = this.#holder.shards.time
    difference = { unsent: undefined, since, awaited: 0, recovery: undefined, hasBlocked: false, isUrgent: false }
    if (this.#differences.size === Math.floor(this.#table.capacity / 2)) this.sync() // early, before the room runs out
    this.#differences.set(key, difference)
    return difference
  }

  #release(key: string, difference: Difference): void {
    if (--difference.awaited > 0) return
    if (difference.isUrgent || difference.unsent === undefined) return this.#sendUnsent(key, difference)
    if (!this.#isSyncDue) this.#holder.context.host.schedule(SYNC_MS, () => this.sync())
    this.#isSyncDue = true
  }

  #sendUnsent(key: string, difference: Difference): void {
    const { unsent, since, hasBlocked } = difference
    const now = this.#now()
    const { value = 0, expiresAt = now, isBlocked = false } = this.#table.get(key, now) ?? {}
    const ttlMs = expiresAt - now
    const block = { type: OPERATIONS.count, condition: COUNTS.block, ttlMs, argument: value }
    const operation = hasBlocked && isBlocked ? block : unsent
    if (operation === undefined || this.#holder.isClosed) return void this.#differences.delete(key)
    Object.assign(difference, {
      unsent: undefined,
      awaited: 1,
      recovery: undefined,
      hasBlocked: false,
      isUrgent: false,
    })
    void this.#send(key, this.#until(operation, since, ttlMs), { timeoutMs: MAX_TIMEOUT_MS })
      .then(({ sum }) => this.#learn(key, sum))
      .catch((error: unknown) => this.#warn(error))
      .then(() => this.#release(key, difference))
  }

  /** Adds the requests that have not been sent yet to the owner's total. Stores that count locally, and returns it. */
  #learn(key: string, sum: Sum | undefined): Sum | undefined {
    const { unsent, recovery } = this.#differences.get(key) ?? {}
    if (recovery !== undefined) return sum
    const now = this.#now()
    const total = sum && { value: sum.value, expiresAt: now + sum.ttlMs, isBlocked: sum.isBlocked }
    const leftMs = (this.#table.get(key, now)?.expiresAt ?? now) - now
    const count = unsent && leftMs > 0 ? applyCount(total, unsent, now, leftMs) : total
    this.#set(key, count)
    return count && sumOf(count, now)
  }

  #apply(key: string, operation: Operation): Sum | undefined {
    const now = this.#now()
    const count = applyCount(this.#table.get(key, now), operation, now)
    this.#set(key, count)
    return count && sumOf(count, now)
  }

  #set(key: string, count: Count | undefined): void {
    const at = this.#now()
    this.#table.set(
      key,
      count && { value: count.value, expiresAt: count.expiresAt, isBlocked: count.isBlocked, at },
      at,
    )
  }

  #until({ type, condition, ttlMs, argument, penalty }: Operation, lateAt: number, leftMs: number): Operation {
    return { type, condition, ttlMs, argument, penalty, lateAt, deadline: this.#holder.shards.time + 1000 * leftMs }
  }

  async #send(key: string, operation: Operation, options: CallOptions): Promise<Total> {
    const total = readTotal(await this.#client.add(key, operation, options))
    this.#holder.shards.adoptTime(total.time)
    return total
  }

  /**
   * Warns that counts have not reached their owner. It is silent if the map is closed or has no owners left, because
   * losing the last counts is expected when all members stop.
   */
  #warn(error: unknown): void {
    if (this.#holder.isClosed || (error as HearsayError).code === 'ERR_EMPTY_RING') return
    this.#holder.context.warn('ERR_TIMEOUT', `some counts have not reached their owner: ${errorMessage(error)}`)
  }

  #now(): number {
    return this.#holder.context.host.elapsed()
  }
}

/** Combines two `count` operations into one, whose amount is the sum of their amounts. */
function combine(earlier: Operation | undefined, later: Operation): Operation {
  if (earlier === undefined || earlier.condition === COUNTS.read) return later
  if (later.condition === COUNTS.read) return earlier
  const argument = (earlier.argument as number) + (later.argument as number)
  const added = later.condition === COUNTS.add ? later : earlier
  const isRefund = argument < 0 && (earlier.condition === COUNTS.refund || later.condition === COUNTS.refund)
  return {
    ...added,
    argument,
    penalty: added.penalty ?? earlier.penalty,
    condition: isRefund ? COUNTS.refund : COUNTS.add,
  }
}
