import { BoundedMap, randomInt } from 'hearsay-common'
import type { Env, PeerId } from '../../../../core/env.ts'
import { invariant } from '../../../../core/invariant.ts'
import type { PeerSampler } from '../../../../core/ports.ts'
import type { Bandwidth } from './bandwidth.ts'
import type { Divergence, FetchStats, ReplicaDifference, StoreComparison } from './comparison.ts'
import { Exchange } from './exchange.ts'
import { type RecordPage, STORE_TAGS, type StoreMessage, type Summary, type Unavailable } from './messages.ts'
import type { PriorityRanges } from './range-queue.ts'
import type { RecordTable } from './record-table.ts'
import type { EncodedRecord } from './record.ts'
import type { RemoteRegions } from './regions.ts'
import { decodeReceived } from './record-receiver.ts'
import { latestStamp } from './record.ts'

/**
 * The timeouts for a summary and for a page of records. A page gets more time, because it may be large or delayed by
 * the peer's bandwidth limit.
 */
const SUMMARY_TIMEOUT_MS = 4000
const PAGE_TIMEOUT_MS = 60_000
/**
 * A comparison counts as stalled if it gets no response for this long. If all running comparisons are stalled, a new
 * one starts.
 */
const STALLED_MS = 1500
/** If a comparison takes longer than this, the replica is assumed to be far behind its peer. */
const BACKLOG_MS = 5000
/** How often this node requests a peer's deletion history and clock. */
const HISTORY_INTERVAL_MS = 30_000
/** How often a region's coordinator syncs with another region, in anti-entropy periods. */
const COORDINATOR_PERIODS = 3
/**
 * If this region's coordinator fails, fallback comparisons keep the region in sync with other regions. A random node in
 * this region runs each one. This constant is the average number of anti-entropy periods between them.
 */
const BACKUP_PERIODS = 30
/**
 * When a region becomes reachable, fallback comparisons pause for this many anti-entropy periods. Otherwise they would
 * fetch the backlog that the coordinator is fetching too.
 */
const BACKUP_PAUSE_PERIODS = 15
/** The maximum number of callbacks that can wait for the next comparison with one peer. */
const MAX_QUEUED = 64
const MAX_PEERS = 128
/**
 * How long this node stops syncing with a peer after rejecting its records. An immediate sync would only fetch the same
 * records again.
 */
const REJECTION_BACKOFF_MS = 15_000
/**
 * How many records are merged at a time. Small batches keep the decoded records short-lived, which helps the garbage
 * collector.
 */
const MERGE_RECORDS = 256

/** Called with the result of a comparison, or with undefined if the peer did not respond. */
export type OnCompared = (difference: ReplicaDifference | undefined) => void

/** The outcome of merging received records. */
export interface Merged extends Pick<ReplicaDifference, 'isComplete' | 'hasExpiredEarly'> {
  /** The records that were valid. */
  readonly received: readonly EncodedRecord[]
  /** The records that changed this replica. */
  readonly changed: readonly EncodedRecord[]
}

/** The dependencies of a {@link StoreAntiEntropy}. */
export interface AntiEntropyHost {
  readonly records: RecordTable
  /** The peers in this node's region. */
  readonly sampler: PeerSampler
  readonly regions: RemoteRegions
  readonly bandwidth: Bandwidth
  readonly priorities: PriorityRanges
  /** The timer kind. When such a timer fires, the owner must call {@link StoreAntiEntropy.onTimer}. */
  readonly timer: number
  readonly wallMs: () => number
  /** See `RangeServerHost.afterPushes`. */
  readonly afterPushes: (send: () => void) => void
  readonly merge: (from: PeerId, records: readonly Uint8Array[]) => Merged
  /** Called with a peer's wall-clock time. The peer read its clock at most `ageMs` ago. */
  readonly onPeerClock: (peer: PeerId, wallMs: number, ageMs: number) => void
  readonly onInvalidMessage: (from: PeerId, reason: string) => void
}

/** The callers that wait for one comparison. */
interface Requests {
  readonly callbacks: OnCompared[]
  listsKeys: boolean
}

/** A comparison in progress. */
interface Running {
  readonly exchange: Exchange
  readonly callbacks: readonly OnCompared[]
  readonly startedAt: number
  sentAt: number
  timer: number
}

/**
 * Pull-based anti-entropy (Demers et al. 1987, section 1.3): regularly compares with a random peer, and fetches the
 * records that this node lacks. At most one comparison per peer runs at a time.
 */
export class StoreAntiEntropy {
  readonly #env: Env<StoreMessage>
  readonly #host: AntiEntropyHost
  readonly #running = new Map<PeerId, Running>()
  readonly #queued = new Map<PeerId, Requests>()
  readonly #divergences = new BoundedMap<PeerId, Divergence>(MAX_PEERS)
  /** When each peer's deletion history was last merged. */
  readonly #historyAt = new BoundedMap<PeerId, number>(MAX_PEERS)
  /** When to sync with a peer again, after this node has rejected the peer's records. */
  readonly #retryAt = new BoundedMap<PeerId, number>(MAX_PEERS)
  #last: StoreComparison | undefined
  /** The latest start time of any completed comparison. */
  #completeAsOf = Number.NEGATIVE_INFINITY
  #fetched: FetchStats = { records: 0, bytes: 0, movedBytes: 0 }
  #periods = 0
  /** The number of other regions that were reachable in the last period. */
  #remoteRegions = 0
  /** The periods left until fallback comparisons resume. */
  #backupPause = 0
  #lastId: number

  constructor(env: Env<StoreMessage>, host: AntiEntropyHost) {
    this.#env = env
    this.#host = host
    this.#lastId = env.random()
  }

  /** The last completed comparison. */
  get last(): StoreComparison | undefined {
    return this.#last
  }

  /** The peers whose replicas differed at the last comparison. */
  get divergences(): readonly Divergence[] {
    return [...this.#divergences.values()]
  }

  /** The number of records and the number of bytes fetched by all comparisons. */
  get fetched(): FetchStats {
    return this.#fetched
  }

  /** Returns whether this replica might still lack records that its peers had at `time`. */
  mayLag(time: number): boolean {
    const { sampler, regions } = this.#host
    if ([...this.#retryAt.values()].some((retryAt) => this.#env.now() < retryAt + 3 * REJECTION_BACKOFF_MS)) return true
    if (this.#completeAsOf < time && sampler.neighbors.length + regions.remotePeers.length > 0) return true
    return [...this.#running.values()].some(
      ({ exchange, startedAt }) => exchange.result.missingLocally > 0 && this.#env.now() - startedAt > BACKLOG_MS,
    )
  }

  /**
   * Starts a comparison with a peer. If a comparison is already running, the new one starts after it. The running
   * comparison cannot be reused, because it may miss recent writes.
   */
  compareWith(peer: PeerId, callback: OnCompared, listsKeys = false): void {
    const requests = this.#queued.get(peer) ?? { callbacks: [], listsKeys }
    if (requests.callbacks.length >= MAX_QUEUED) return callback(undefined)
    requests.callbacks.push(callback)
    requests.listsKeys ||= listsKeys
    this.#queued.set(peer, requests)
    this.#startQueued(peer)
  }

  /** Starts the comparisons that are due. */
  onPeriod(): void {
    const { sampler, regions, records } = this.#host
    if (!records.index.isLoaded) return
    const now = this.#env.now()
    const running = [...this.#running]
    const isRemote = (peer: PeerId): boolean => regions.remoteRegionOf(peer) !== undefined
    if (!running.some(([peer, { sentAt }]) => !isRemote(peer) && now - sentAt < STALLED_MS))
      this.#start(sampler.sample(1)[0])
    const { remotePeers, gateways, isCoordinator } = regions
    this.#backupPause =
      gateways.length > this.#remoteRegions ? BACKUP_PAUSE_PERIODS : Math.max(0, this.#backupPause - 1)
    this.#remoteRegions = gateways.length
    if (remotePeers.length === 0 || running.some(([peer]) => isRemote(peer))) return
    const random = (): number => this.#env.random()
    const isDue = isCoordinator
      ? ++this.#periods % COORDINATOR_PERIODS === 0
      : this.#backupPause === 0 && randomInt(random, BACKUP_PERIODS * (sampler.neighbors.length + 1)) === 0
    if (isDue) this.#start(remotePeers[randomInt(random, remotePeers.length)])
  }

  /** Starts the comparisons that were requested while the index was loading. */
  onLoaded(): void {
    for (const peer of [...this.#queued.keys()]) this.#startQueued(peer)
  }

  onResponse(from: PeerId, response: Summary | RecordPage | Unavailable): void {
    const running = this.#running.get(from)
    const request = running?.exchange.request
    if (running === undefined || request?.requestId !== response.requestId) return
    const { exchange } = running
    exchange.request = undefined
    this.#count(this.#host.bandwidth.sizeOf(response))
    if (response.tag === STORE_TAGS.unavailable) return this.#end(running, undefined)
    if (request.tag === STORE_TAGS.summarize && response.tag === STORE_TAGS.summary) {
      if (this.#onHistory(running, response) && exchange.onSummary(request, response)) return this.#onSummary(running)
    } else if (request.tag === STORE_TAGS.fetch && response.tag === STORE_TAGS.page) {
      if (exchange.onPage(request, response, this.#env.now())) return this.#onPage(running, response)
    }
    this.#host.onInvalidMessage(from, 'the response does not match the request')
    this.#end(running, undefined)
  }

  /** Returns whether a request to a peer is outstanding. */
  awaits(peer: PeerId, requestId: number): boolean {
    return this.#running.get(peer)?.exchange.request?.requestId === requestId
  }

  /** Ends the comparison whose request has timed out. */
  onTimer(peer: number): void {
    this.onPeerLost(peer as PeerId)
  }

  /** Ends the comparison with a peer. Called when the peer fails, closes the store or loses its connection. */
  onPeerLost(peer: PeerId): void {
    const running = this.#running.get(peer)
    this.#historyAt.delete(peer)
    this.#retryAt.delete(peer)
    if (running !== undefined) this.#end(running, undefined)
  }

  checkInvariants(): void {
    if (!this.#host.records.index.isLoaded) return
    for (const peer of this.#queued.keys())
      invariant(this.#running.has(peer), 'a comparison is queued only behind a running one')
  }

  #startQueued(peer: PeerId): void {
    const requests = this.#queued.get(peer)
    if (requests === undefined || this.#running.has(peer) || !this.#host.records.index.isLoaded) return
    this.#queued.delete(peer)
    this.#start(peer, requests)
  }

  #start(peer: PeerId | undefined, requests?: Requests): void {
    if (peer === undefined || this.#running.has(peer)) return
    const { records, priorities, wallMs } = this.#host
    const now = this.#env.now()
    if (requests === undefined && now < (this.#retryAt.get(peer) ?? now)) return
    const isHistoryDue = now - (this.#historyAt.get(peer) ?? Number.NEGATIVE_INFINITY) >= HISTORY_INTERVAL_MS
    const wantsHistory = requests !== undefined || isHistoryDue || records.firstSync.partialUntilMs > wallMs()
    const { callbacks = [], listsKeys = false } = requests ?? {}
    const { count, sum } = records.totals
    const initial = requests === undefined ? { count, sum } : undefined
    const exchange = new Exchange(records, {
      peer,
      priorities,
      wantsHistory,
      listsKeys,
      startedAtMs: wallMs(),
      initial,
    })
    const running = { exchange, callbacks, startedAt: now, sentAt: now, timer: 0 }
    this.#running.set(peer, running)
    if (initial === undefined) this.#continue(running)
    else this.#host.afterPushes(() => this.#continue(running))
  }

  #onHistory({ exchange, sentAt }: Running, { history }: Summary): boolean {
    if (history === undefined) return true
    exchange.history ??= history
    this.#host.onPeerClock(exchange.options.peer, history.wallMs, this.#env.now() - sentAt)
    return this.#host.records.history.mergeRecent(history, this.#host.wallMs())
  }

  #onSummary(running: Running): void {
    const { records, wallMs } = this.#host
    const { peerRecords, options } = running.exchange
    if (records.totals.count === 0 && peerRecords > 0 && records.firstSync.covers(Number.POSITIVE_INFINITY))
      records.firstSync.onPartial(options.peer, wallMs(), true)
    this.#continue(running)
  }

  /**
   * Merges a page of records. The next page is requested before the merge, so that the peer and this node work in
   * parallel.
   */
  #onPage(running: Running, { records }: RecordPage): void {
    const { exchange } = running
    let isMerged = false
    let isLast = false
    this.#env.clearTimer(running.timer)
    const { firstSync, totals } = this.#host.records
    const nowMs = this.#host.wallMs()
    const isOverdue = (bytes: Uint8Array): boolean => {
      const record = decodeReceived(bytes, nowMs)
      return typeof record !== 'string' && firstSync.covers(latestStamp(record).wallMs)
    }
    if (exchange.hasMore && firstSync.covers(0) && records.some(isOverdue))
      firstSync.onPartial(exchange.options.peer, nowMs, totals.count === 0)
    this.#host.records.whenFlushed(() => {
      if (isMerged) this.#continue(running)
      else isLast = !this.#sendNext(running)
    })
    for (let start = 0; start < records.length; start += MERGE_RECORDS) {
      const part = records.slice(start, start + MERGE_RECORDS)
      const { received, changed, isComplete, hasExpiredEarly } = this.#host.merge(exchange.options.peer, part)
      exchange.isComplete &&= isComplete
      exchange.hasExpiredEarly ||= hasExpiredEarly
      exchange.onRecords(received)
      this.#count(0, changed)
    }
    isMerged = true
    if (isLast) this.#finish(running)
  }

  #continue(running: Running): void {
    if (this.#isRunning(running) && !this.#sendNext(running)) this.#finish(running)
  }

  /** Sends a comparison's next request. Returns false if no request remains. */
  #sendNext(running: Running): boolean {
    const { exchange } = running
    invariant(exchange.request === undefined, 'a comparison has one request outstanding')
    const request = exchange.next(++this.#lastId)
    this.#env.clearTimer(running.timer)
    if (request === undefined) return false
    const timeoutMs = request.tag === STORE_TAGS.fetch ? PAGE_TIMEOUT_MS : SUMMARY_TIMEOUT_MS
    running.sentAt = this.#env.now()
    running.timer = this.#env.setTimer(timeoutMs, this.#host.timer, exchange.options.peer)
    this.#count(this.#host.bandwidth.send(exchange.options.peer, request))
    return true
  }

  /**
   * Completes a comparison: merges the peer's deletion history, and reports the result once all fetched records are
   * durable.
   */
  #finish(running: Running): void {
    const { exchange } = running
    const { records } = this.#host
    const { result } = exchange
    if (result.isComplete) {
      this.#retryAt.delete(result.peer)
      this.#adoptHistory(exchange, result)
    } else this.#retryAt.set(result.peer, this.#env.now() + REJECTION_BACKOFF_MS)
    records.write([], () => {
      if (!this.#isRunning(running)) return
      const { peer, startedAtMs, missingLocally, missingRemotely } = result
      const comparison = { peer, startedAtMs, missingLocally, missingRemotely }
      const sinceMs = this.#divergences.get(peer)?.sinceMs ?? startedAtMs
      if (missingLocally + missingRemotely === 0) this.#divergences.delete(peer)
      else this.#divergences.set(peer, { ...comparison, sinceMs })
      if (result.isComplete) {
        this.#last = comparison
        this.#completeAsOf = Math.max(this.#completeAsOf, running.startedAt)
      }
      this.#end(running, result)
    })
  }

  #adoptHistory(
    { history, peerRecords, options }: Exchange,
    { missingLocally, missingRemotely }: StoreComparison,
  ): void {
    const { records, wallMs } = this.#host
    if (history === undefined || !records.history.mergeSettled(history)) return
    this.#historyAt.set(options.peer, this.#env.now())
    if (history.partialUntilMs > history.wallMs)
      records.firstSync.onIncompletePeer(
        options.peer,
        wallMs(),
        history.partialUntilMs,
        missingLocally > missingRemotely,
      )
    else if (peerRecords > 0) records.firstSync.onComplete()
  }

  #end(running: Running, result: ReplicaDifference | undefined): void {
    const { peer } = running.exchange.options
    invariant(this.#isRunning(running), 'a comparison ends once')
    this.#env.clearTimer(running.timer)
    this.#running.delete(peer)
    for (const callback of running.callbacks) callback(result)
    this.#startQueued(peer)
  }

  #isRunning(running: Running): boolean {
    return this.#running.get(running.exchange.options.peer) === running
  }

  #count(movedBytes: number, changed: readonly EncodedRecord[] = []): void {
    const before = this.#fetched
    this.#fetched = {
      records: before.records + changed.length,
      bytes: changed.reduce((sum, { bytes }) => sum + bytes.length, before.bytes),
      movedBytes: before.movedBytes + movedBytes,
    }
  }
}
