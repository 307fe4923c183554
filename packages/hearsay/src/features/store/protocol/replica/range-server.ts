import type { Env, PeerId } from '../../../../core/env.ts'
import { invariant } from '../../../../core/invariant.ts'
import { type Bandwidth, MIN_LEVELS } from './bandwidth.ts'
import { checksumOf } from '../../../../core/record-checksum.ts'
import type { KeyRange } from './keys.ts'
import {
  type FetchRequest,
  MAX_ITEMS,
  type RecordPage,
  STORE_TAGS,
  type StoreMessage,
  type Summary,
  type SummaryRequest,
} from './messages.ts'
import type { RecordTable } from './record-table.ts'

/** The dependencies of a {@link RangeServer}. */
export interface RangeServerHost {
  readonly records: RecordTable
  readonly bandwidth: Bandwidth
  /**
   * The timer kind that the server uses. When such a timer fires, the server's owner must call {@link
   * RangeServer.onTimer}.
   */
  readonly timer: number
  readonly wallMs: () => number
  /**
   * Calls `send` after all earlier writes are durable and have been pushed. If the storage is failing, calls `send`
   * immediately.
   */
  readonly afterPushes: (send: () => void) => void
  readonly maxPageRecords: number
  readonly onInvalidMessage: (from: PeerId, reason: string) => void
}

/** The maximum number of bytes to scan for one page. Records that the requester already has count toward this limit. */
const MAX_SCANNED_BYTES = 16_777_216

/**
 * Answers a peer's anti-entropy requests. A response is sent only when its contents are durable. Fetch requests are
 * queued while the bandwidth budget is used up.
 */
export class RangeServer {
  readonly #env: Env<StoreMessage>
  readonly #host: RangeServerHost
  /** The fetch requests that are waiting for bandwidth, at most one per peer. */
  readonly #waiting = new Map<PeerId, FetchRequest>()
  #isTimerSet = false

  constructor(env: Env<StoreMessage>, host: RangeServerHost) {
    this.#env = env
    this.#host = host
  }

  onRequest(from: PeerId, request: SummaryRequest | FetchRequest): void {
    const { records, bandwidth, onInvalidMessage } = this.#host
    if (!areAscending(request.ranges)) return onInvalidMessage(from, 'the requested ranges are not in order')
    if (!records.index.isLoaded) bandwidth.send(from, { tag: STORE_TAGS.unavailable, requestId: request.requestId })
    else if (request.tag === STORE_TAGS.summarize) this.#respond(from, this.#summarize(request))
    else {
      this.#waiting.set(from, request)
      this.#serve()
    }
  }

  onTimer(): void {
    this.#isTimerSet = false
    this.#serve()
  }

  onPeerLost(peer: PeerId): void {
    this.#waiting.delete(peer)
  }

  checkInvariants(): void {
    invariant(this.#waiting.size === 0 || this.#isTimerSet, 'a fetch that waits for bandwidth has a timer')
  }

  #summarize({ requestId, ranges, wantsHistory }: SummaryRequest): Summary {
    const { records, wallMs } = this.#host
    const fingerprints = ranges.map((range) => {
      const { count, sum } = records.totalsOf(range)
      return { count, sum }
    })
    const summary = { tag: STORE_TAGS.summary, requestId, fingerprints }
    if (!wantsHistory) return summary
    const { partialUntilMs } = records.firstSync
    return { ...summary, history: { ...records.history.encode(), wallMs: wallMs(), partialUntilMs } }
  }

  #serve(): void {
    const { bandwidth, timer } = this.#host
    let waitMs = Number.POSITIVE_INFINITY
    for (const [peer, request] of this.#waiting) {
      const level = bandwidth.levelFor(peer)
      if (level <= MIN_LEVELS.repair) waitMs = Math.min(waitMs, 1 + 1000 * (MIN_LEVELS.repair - level))
      else {
        this.#waiting.delete(peer)
        this.#respond(peer, this.#readPage(request, bandwidth.pageBytesFor(peer)))
      }
    }
    if (this.#waiting.size === 0 || this.#isTimerSet) return
    this.#isTimerSet = true
    this.#env.setTimer(waitMs, timer, 0)
  }

  #readPage({ requestId, ranges }: FetchRequest, maxBytes: number): RecordPage {
    const records: Uint8Array[] = []
    const missing = new Set(ranges.flatMap(({ ids }) => ids))
    const page = (endKey: string): RecordPage => {
      const missingIds = [...missing].slice(0, MAX_ITEMS.ids)
      return { tag: STORE_TAGS.page, requestId, records, missingIds, endKey }
    }
    let size = 0
    let scanned = 0
    for (const range of ranges) {
      for (const [key, bytes] of this.#host.records.scanBytes(range)) {
        if (size >= maxBytes || scanned >= MAX_SCANNED_BYTES || records.length === this.#host.maxPageRecords)
          return page(key)
        scanned += bytes.length
        if (missing.size > 0 && missing.delete(checksumOf(bytes))) continue
        records.push(bytes)
        size += bytes.length
      }
    }
    return page('')
  }

  #respond(to: PeerId, response: StoreMessage): void {
    this.#host.afterPushes(() => this.#host.bandwidth.send(to, response))
  }
}

function areAscending(ranges: readonly KeyRange[]): boolean {
  return ranges.every(({ from, to }, i) => {
    const next = ranges[i + 1]
    return to === '' ? next === undefined : from < to && (next === undefined || to <= next.from)
  })
}
