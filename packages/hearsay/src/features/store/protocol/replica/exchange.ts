import type { PeerId } from '../../../../core/env.ts'
import type { KeyDifference, LastWrite, ReplicaDifference } from './comparison.ts'
import { ALL_KEYS, isBelow, type KeyRange } from './keys.ts'
import { type FetchRange, type FetchRequest, MAX_ITEMS, type RecordPage, STORE_TAGS } from './messages.ts'
import type { PeerHistory, Summary, SummaryRequest } from './messages.ts'
import type { Fingerprint } from './range-index.ts'
import { mergeRanges, type PriorityRanges, type RangeLevel, RangeQueue } from './range-queue.ts'
import { type EncodedRecord, hasValue, latestStamp } from './record.ts'
import type { RecordTable } from './record-table.ts'

/**
 * The maximum number of differing keys to list. Any further keys are only counted. A full list takes a few megabytes.
 */
const MAX_LISTED_KEYS = 10_000

/** The number of parts into which a differing range is divided. */
const BRANCHING = 16
/** A mismatched range with at most this many local records is not split further. */
const LEAF_RECORDS = 64
/** Once a fetch request contains this many record ids, no more ranges are added to it. */
const MAX_FETCH_IDS = 2048
const MAX_FETCH_BYTES = 4_194_304
/** How often a long comparison goes back to recheck the high-priority key ranges. */
const REPEAT_MS = 1000

/** How an {@link Exchange} starts. */
export interface ExchangeOptions {
  readonly peer: PeerId
  readonly priorities: PriorityRanges
  readonly wantsHistory: boolean
  /** Whether to list the keys that differ. */
  readonly listsKeys: boolean
  readonly startedAtMs: number
  /**
   * The fingerprint of this replica's records when the comparison started. A peer with the same fingerprint has nothing
   * new to offer, even if this replica has changed since then.
   */
  readonly initial: Fingerprint | undefined
}

/**
 * The initiating side of one comparison with a peer. It fetches the records that this replica lacks. Key ranges whose
 * fingerprints differ are split until they are small. This replica then sends the ids of its records in those ranges,
 * and the peer replies with the records that were not listed. See Meyer, "Range-Based Set Reconciliation", SRDS 2023.
 */
export class Exchange {
  readonly options: ExchangeOptions
  /** The outstanding request. */
  request: SummaryRequest | FetchRequest | undefined
  /** The peer's deletion history when the comparison started. */
  history: PeerHistory | undefined
  /** The number of records that the peer had when the comparison started. */
  peerRecords = 0
  /** False if a record was rejected. */
  isComplete = true
  hasExpiredEarly = false
  readonly #records: RecordTable
  /** The ranges that remain to be compared. Undefined until the two replicas are found to differ. */
  #queue: RangeQueue | undefined
  #isStarted = false
  /** The priority level that the outstanding request belongs to. */
  #level: RangeLevel | undefined
  /** The local records whose ids were sent in the pending fetch request. */
  #listed = new Map<number, { readonly key: string; readonly write: LastWrite }>()
  #repeatAt: number | undefined
  #missingLocally = 0
  #missingRemotely = 0
  readonly #keys = new Map<string, KeyDifference>()

  constructor(records: RecordTable, options: ExchangeOptions) {
    this.#records = records
    this.options = options
  }

  /** The differences found so far. */
  get result(): ReplicaDifference {
    const { peer, startedAtMs } = this.options
    const keys = [...this.#keys.values()].sort((a, b) => (a.key < b.key ? -1 : 1))
    const { isComplete, hasExpiredEarly } = this
    return {
      peer,
      startedAtMs,
      missingLocally: this.#missingLocally,
      missingRemotely: this.#missingRemotely,
      isComplete,
      hasExpiredEarly,
      keys,
    }
  }

  /** Whether any ranges remain to be compared or fetched. */
  get hasMore(): boolean {
    return this.#queue?.current !== undefined
  }

  /** Returns the next request, or undefined if the comparison is over. */
  next(requestId: number): SummaryRequest | FetchRequest | undefined {
    const level = this.#queue?.current
    this.#level = level
    if (!this.#isStarted) {
      this.#isStarted = true
      const { wantsHistory } = this.options
      this.request = { tag: STORE_TAGS.summarize, requestId, ranges: [ALL_KEYS], wantsHistory }
    } else if (level === undefined) this.request = undefined
    else if (level.toFetch.length > 0) this.request = { tag: STORE_TAGS.fetch, requestId, ranges: this.#list(level) }
    else {
      const ranges = level.toCompare.splice(0, MAX_ITEMS.ranges)
      this.request = { tag: STORE_TAGS.summarize, requestId, ranges, wantsHistory: false }
    }
    return this.request
  }

  /** Handles the response to a summary request. Returns false if the response is invalid. */
  onSummary({ ranges }: SummaryRequest, { fingerprints }: Summary): boolean {
    if (fingerprints.length !== ranges.length) return false
    if (this.#level === undefined) {
      const { count, sum } = fingerprints[0] as Fingerprint
      this.peerRecords = count
      if (count === this.options.initial?.count && sum === this.options.initial.sum) return true
    }
    const differing = ranges.filter((range, i) => this.#needsRecords(range, fingerprints[i] as Fingerprint))
    if (differing.length === 0) return true
    if (this.#level !== undefined) this.#descend(this.#level, differing)
    else {
      this.#queue = new RangeQueue(this.options.priorities)
      const level = this.#queue.current as RangeLevel
      if (this.options.priorities.length === 1) this.#descend(level, level.toCompare.splice(0))
    }
    return true
  }

  /**
   * Handles the response to a fetch request. The caller must merge the page's records. Returns false if the page is
   * invalid.
   */
  onPage({ ranges }: FetchRequest, { records, missingIds, endKey }: RecordPage, now: number): boolean {
    const level = this.#level as RangeLevel
    if (endKey !== '' && endKey <= (ranges[0] as KeyRange).from) return false
    this.#missingLocally += records.length
    for (const id of missingIds) {
      const local = this.#listed.get(id)
      if (local === undefined || !isBelow(local.key, endKey)) continue
      this.#missingRemotely++
      this.#note(local.key, { local: local.write })
    }
    const rest = ranges.flatMap(({ from, to }) =>
      endKey === '' || !isBelow(endKey, to) ? [] : { from: from > endKey ? from : endKey, to },
    )
    this.#descend(level, rest)
    this.#repeatAt ??= now + REPEAT_MS
    if (now >= this.#repeatAt) {
      this.#queue?.repeatAbove(level.priority)
      this.#repeatAt = undefined
    }
    return true
  }

  /** Adds fetched records to the result of the comparison. */
  onRecords(records: readonly EncodedRecord[]): void {
    if (this.options.listsKeys) for (const record of records) this.#note(record.key, { remote: lastWriteOf(record) })
  }

  /** Returns whether the peer may have records in `range` that this replica lacks. */
  #needsRecords(range: KeyRange, theirs: Fingerprint): boolean {
    const { count, sum } = this.#records.totalsOf(range)
    if (theirs.count > 0) return count !== theirs.count || sum !== theirs.sum
    this.#missingRemotely += count
    if (count === 0 || !this.options.listsKeys) return false
    for (const record of this.#records.scan(range)) {
      if (this.#keys.size >= MAX_LISTED_KEYS) break
      this.#note(record.key, { local: lastWriteOf(record) })
    }
    return false
  }

  /** Queues small ranges for fetching, and splits larger ranges into parts for further comparison. */
  #descend(level: RangeLevel, ranges: readonly KeyRange[]): void {
    const toFetch: KeyRange[] = []
    const toCompare: KeyRange[] = []
    for (const range of ranges) {
      const isSmall = this.#records.totalsOf(range).count <= LEAF_RECORDS
      const parts = isSmall ? [range] : this.#records.index.divide(range, BRANCHING)
      if (parts.length === 1) toFetch.push(range)
      else toCompare.push(...parts)
    }
    level.toFetch = mergeRanges(toFetch, level.toFetch)
    level.toCompare = mergeRanges(toCompare, level.toCompare)
  }

  /**
   * Takes the next ranges from `level.toFetch`. Returns each range together with the ids of the local records in that
   * range.
   */
  #list(level: RangeLevel): FetchRange[] {
    const ranges: FetchRange[] = []
    let size = 0
    this.#listed = new Map()
    const isFull = (): boolean => this.#listed.size >= MAX_FETCH_IDS || size >= MAX_FETCH_BYTES
    while (ranges.length < MAX_ITEMS.ranges && level.toFetch.length > 0 && !isFull()) {
      const range = level.toFetch.shift() as KeyRange
      const ids: number[] = []
      let { to } = range
      for (const record of this.#records.scan(range)) {
        if (isFull()) {
          to = record.key
          level.toFetch.unshift({ from: to, to: range.to })
          break
        }
        ids.push(record.id)
        size += record.bytes.length
        this.#listed.set(record.id, { key: record.key, write: lastWriteOf(record) })
      }
      ranges.push({ from: range.from, to, ids })
    }
    return ranges
  }

  #note(key: string, side: Partial<KeyDifference>): void {
    if (!this.options.listsKeys) return
    const known = this.#keys.get(key)
    if (known !== undefined || this.#keys.size < MAX_LISTED_KEYS)
      this.#keys.set(key, { key, local: undefined, remote: undefined, ...known, ...side })
  }
}

function lastWriteOf(record: EncodedRecord): LastWrite {
  return { writtenAt: latestStamp(record).wallMs, isDeletion: !hasValue(record) }
}
