import { BoundedMap, TokenBucket, varintLength } from 'hearsay-common'
import type { Env, PeerId } from '../../../../core/env.ts'
import { type RecordPage, STORE_TAGS, type StoreMessage } from './messages.ts'
import type { StoreOptions } from './options.ts'
import type { RemoteRegions } from './regions.ts'

/**
 * The minimum bandwidth budget for each kind of traffic. Traffic is sent only while the budget is above its minimum, so
 * a lower value means a higher priority. A value of 1 is one second of traffic at the bandwidth limit.
 */
export const MIN_LEVELS = { urgentPush: -1, repair: 0, push: 0.25 } as const

/** The largest page of records. It takes about 20 ms to merge. */
const MAX_PAGE_BYTES = 524_288
const MAX_REGIONS = 256

/**
 * Sends a store's messages. Each message counts against two bandwidth budgets: the total budget, and the budget for the
 * receiver's region.
 */
export class Bandwidth {
  readonly #env: Env<StoreMessage>
  readonly #regions: RemoteRegions
  readonly #options: StoreOptions
  readonly #total: TokenBucket
  readonly #byRegion = new BoundedMap<string, TokenBucket>(MAX_REGIONS)

  constructor(env: Env<StoreMessage>, regions: RemoteRegions, options: StoreOptions) {
    this.#env = env
    this.#regions = regions
    this.#options = options
    this.#total = new TokenBucket(options.bytesPerSecond)
  }

  /** Returns the remaining bandwidth budget for a peer: how many seconds it would last at the maximum sending rate. */
  levelFor(peer: PeerId): number {
    const now = this.#env.now()
    return Math.min(this.#total.level(now), this.#regionBucket(peer)?.level(now) ?? 1)
  }

  /**
   * Returns the page size for a peer, in bytes. The size is chosen so that sending a page at the bandwidth limit takes
   * at most a quarter of a second.
   */
  pageBytesFor(peer: PeerId): number {
    const { perSecond } = this.#regionBucket(peer) ?? this.#total
    return Math.min(MAX_PAGE_BYTES, Math.min(perSecond, this.#total.perSecond) / 4)
  }

  /** Returns a message's size in bytes. Adding up the records of a page is far cheaper than encoding them. */
  sizeOf(message: StoreMessage): number {
    if (message.tag !== STORE_TAGS.page) return this.#env.sizeOf(message)
    const { records } = message
    const rest: RecordPage = { ...message, records: [] }
    const listBytes = records.reduce((sum, { length }) => sum + varintLength(length) + length, 0)
    return this.#env.sizeOf(rest) - varintLength(0) + varintLength(records.length) + listBytes
  }

  /** Sends a message even if the bandwidth budget is used up. Returns the message's size in bytes. */
  send(to: PeerId, message: StoreMessage, size: number = this.sizeOf(message)): number {
    const now = this.#env.now()
    this.#total.take(size, now)
    this.#regionBucket(to)?.take(size, now)
    this.#env.send(to, message, 'connection')
    return size
  }

  #regionBucket(peer: PeerId): TokenBucket | undefined {
    const region = this.#regions.remoteRegionOf(peer)
    if (region === undefined) return undefined
    if (!this.#byRegion.has(region)) this.#byRegion.set(region, new TokenBucket(this.#options.regionBytesPerSecond))
    return this.#byRegion.get(region)
  }
}
