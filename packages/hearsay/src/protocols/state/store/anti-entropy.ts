import type { Env, PeerId } from '../../../core/env.ts'
import type { PeerSampler } from '../../../core/ports.ts'
import { DecodeError } from '../encoding/decode-error.ts'
import { AutoInitiator } from '../reconcile/auto/auto.ts'
import { ReconcileError } from '../reconcile/reconcile-error.ts'
import { Reconciler } from '../reconcile/reconciler.ts'
import { ResponderCache, secretId, type Secrets } from './responder-cache.ts'
import type { Divergence, FetchStats, StoreComparison, ReplicaDifference } from './comparison.ts'
import { KeyDiffCollector, MAX_LISTED_KEYS } from './key-diff-collector.ts'
import { DivergenceTracker } from './divergence-tracker.ts'
import type { ReplicationAcks } from './replication-acks.ts'
import {
  type FetchRequest,
  type ReconcileRequest,
  type ReconcileResponse,
  type RecordBatch,
  STORE_TAGS,
  type StoreMessage,
} from './messages.ts'
import type { RateLimitedSender } from './rate-limited-sender.ts'
import type { Change, RecordTable } from './record-table.ts'
import type { EncodedRecord } from './record.ts'

/**
 * The retry interval and attempt limit for requests. A peer that is silent for two seconds is given up on. Fetch
 * requests back off exponentially, because a peer that has already responded may just be busy.
 */
const RETRY_MS = 500
const MAX_TRIES = 4
/** With slow peers, the retry interval is twice the last response time, up to this limit. */
const MAX_RETRY_MS = 4 * RETRY_MS
/** Extends the timeout after any sign of activity from the peer, because a large message may be in transit. */
const ACTIVE_TIMEOUT_FACTOR = 4
/** Maximum number of records per fetch request, which makes 128 KiB of ids. */
const MAX_FETCH_IDS = 4096
/** Maximum number of local-only records whose timestamps are inspected to advance `sharedUntilMs`. */
const MAX_INSPECTED = 256
/** The minimum interval between writes of the sync state. */
const SYNC_STATE_INTERVAL_MS = 60_000

/** The dependencies of a {@link StoreAntiEntropy}. */
export interface AntiEntropyHost {
  readonly records: RecordTable
  readonly sender: RateLimitedSender
  /** Writes that are waiting for replication. */
  readonly acks: ReplicationAcks
  /** The timer kind for which the owner must call {@link StoreAntiEntropy.onTimer}. */
  readonly timer: number
  readonly dormantMs: number
  readonly wallMs: () => number
  /** Returns the latest acceptable remote time, in milliseconds since the Unix epoch. */
  readonly maxTimestampMs: () => number
  /** Called with records to drop, because peers may have deleted them and purged the tombstones. */
  readonly onStaleRecords: (records: readonly EncodedRecord[]) => void
  /** Called when a peer sends an invalid message. */
  readonly onInvalidMessage: (from: PeerId, reason: string) => void
}

/** An explicitly requested comparison with one peer. */
interface CompareRequest {
  readonly peer: PeerId
  /** Called with the difference, or with undefined if the peer does not respond. */
  readonly callback: (difference: ReplicaDifference | undefined) => void
}

/** An exchange that this node has initiated. */
interface Exchange {
  readonly peer: PeerId
  /** The id of the reconciliation secret. */
  readonly secret: number
  readonly reconciler: Reconciler
  readonly startedAtMs: number
  readonly number: number
  request: ReconcileRequest | FetchRequest
  /** Retries since the last activity from the peer. Negative if there was activity after the last send. */
  tries: number
  /** Whether another exchange must follow immediately. */
  isOutdated: boolean
  /** When the current request was first sent. */
  sentAt: number
  /** The indexes of the batches received for the current request. */
  receivedBatches: Set<number>
  /** The total number of batches, known once the last one has arrived. */
  batches: number | undefined
  /** Record ids that have not been requested yet. */
  missing: Uint8Array[]
  /** The initial number of records missing on each side. */
  found: Pick<StoreComparison, 'missingLocally' | 'missingRemotely'>
  /** The time up to which the peer has all local writes. */
  sharedUntilMs: number
  readonly compareRequest: CompareRequest | undefined
  readonly differences: KeyDiffCollector
}

/**
 * Pull-based anti-entropy (Demers et al. 1987, section 1.3): reconciles with a random peer and fetches the records that
 * this node lacks. Every node only pulls, so no record is sent twice.
 */
export class StoreAntiEntropy {
  readonly #env: Env<StoreMessage>
  readonly #sampler: PeerSampler
  readonly #host: AntiEntropyHost
  readonly #responders: ResponderCache
  #exchange: Exchange | undefined
  #last: StoreComparison | undefined
  #retryMs = RETRY_MS
  #fetched: FetchStats = { records: 0, bytes: 0, movedBytes: 0 }
  readonly #divergences = new DivergenceTracker()
  readonly #compareRequests: CompareRequest[] = []

  /**
   * @param secrets - 16-byte secrets. The first is used to initiate, and all are accepted.
   * @throws {RangeError} If a secret has another length.
   */
  constructor(env: Env<StoreMessage>, sampler: PeerSampler, secrets: Secrets, host: AntiEntropyHost) {
    this.#env = env
    this.#sampler = sampler
    this.#host = host
    this.#responders = new ResponderCache(host.records.set, secrets)
  }

  /** Replaces the secrets. An exchange that uses a removed secret is restarted. */
  setSecrets(secrets: Secrets): void {
    this.#responders.setSecrets(secrets)
    const exchange = this.#exchange
    if (exchange === undefined || this.#responders.get(exchange.secret) !== undefined) return
    this.#exchange = undefined
    this.#startWith(exchange.peer, exchange.compareRequest)
  }

  /** The last completed comparison. */
  get last(): StoreComparison | undefined {
    return this.#last
  }

  get divergences(): readonly Divergence[] {
    return this.#divergences.all
  }

  /** Totals over all comparisons. */
  get fetched(): FetchStats {
    return this.#fetched
  }

  /** Compares with a specific peer ahead of any random one, and reports the keys that differed. */
  compareWith(peer: PeerId, callback: CompareRequest['callback']): void {
    this.#compareRequests.push({ peer, callback })
    this.begin()
  }

  /**
   * Starts a comparison now. A running exchange may predate the writes of interest, so it finishes without being
   * recorded as the last comparison, and another one follows immediately.
   */
  restart(): void {
    if (this.#exchange === undefined) this.begin()
    else this.#exchange.isOutdated = true
  }

  /** Starts the next requested comparison, or one with a random peer, unless an exchange is running. */
  begin(): void {
    if (this.#exchange !== undefined) return
    const compareRequest = this.#compareRequests.shift()
    this.#startWith(compareRequest?.peer ?? this.#sampler.sample(1)[0], compareRequest)
  }

  #startWith(peer: PeerId | undefined, compareRequest?: CompareRequest): void {
    if (peer === undefined || this.#exchange !== undefined) return
    const coded = this.#responders.primary
    const secret = secretId(coded.key)
    const reconciler = new Reconciler(new AutoInitiator(coded))
    const request = this.#createRequest(secret, reconciler.begin())
    const [startedAtMs, number] = [this.#host.wallMs(), this.#host.acks.begin()]
    const found = { missingLocally: 0, missingRemotely: 0 }
    const nothing = { receivedBatches: new Set<number>(), batches: undefined, missing: [], sharedUntilMs: 0 }
    const status = { tries: 0, sentAt: 0, isOutdated: false }
    const differences = new KeyDiffCollector()
    this.#exchange = {
      peer,
      secret,
      reconciler,
      startedAtMs,
      number,
      request,
      found,
      ...status,
      ...nothing,
      compareRequest,
      differences,
    }
    this.#send(this.#exchange)
  }

  /** Extends the timeout because the peer is active: a fragment or a batch that is not yet durable has arrived. */
  onPeerActivity(from: PeerId): void {
    if (this.#exchange?.peer !== from) return
    const tookMs = this.#env.now() - this.#exchange.sentAt
    if (this.#exchange.tries >= 0) this.#retryMs = Math.min(MAX_RETRY_MS, Math.max(RETRY_MS, 2 * tookMs))
    this.#exchange.tries = -1
  }

  /** Retries a request that has timed out. */
  onTimer(requestId: number): void {
    const exchange = this.#current(requestId)
    if (exchange === undefined) return
    const { request } = exchange
    if (++exchange.tries === 0) this.#wait(request, ACTIVE_TIMEOUT_FACTOR)
    else if (exchange.tries >= MAX_TRIES) this.#end()
    else if (request.tag === STORE_TAGS.want) this.#requestRecords(exchange, this.#missingOf(request.ids))
    else this.#send(exchange)
  }

  onReconcileRequest(from: PeerId, { requestId, syncedUntilMs, secret, body }: ReconcileRequest): void {
    const responder = this.#responders.get(secret)
    if (responder === undefined)
      return this.#host.onInvalidMessage(from, 'the peer uses a different reconciliation secret')
    if (!this.#checkPeerTime(from, syncedUntilMs)) return
    if (this.#isStaleComparedTo(syncedUntilMs)) return this.#startWith(from) // syncs first, because the peer may have deleted keys that this stale replica holds
    this.#guard(from, () => {
      const answer = responder.respond(body)
      this.#host.sender.send(from, {
        tag: STORE_TAGS.response,
        requestId,
        syncedUntilMs: this.#syncedUntilMs,
        body: answer,
      })
    })
  }

  onReconcileResponse(from: PeerId, answer: ReconcileResponse): void {
    const { requestId, syncedUntilMs, body } = answer
    this.#count(this.#env.sizeOf(answer))
    const exchange = this.#current(requestId)
    if (exchange === undefined || exchange.request.tag !== STORE_TAGS.request) return
    if (!this.#checkPeerTime(from, syncedUntilMs)) return this.#end()
    this.#guard(from, () => {
      const next = exchange.reconciler.receive(body)
      if (next === undefined) this.#onDifference(exchange, syncedUntilMs)
      else {
        exchange.request = this.#createRequest(exchange.secret, next)
        exchange.tries = 0
        this.#send(exchange)
      }
    })
  }

  /** Handles a batch of fetched records after it has been stored. `changes` holds the records that were new. */
  onBatch(batch: RecordBatch, changes: readonly Change[]): void {
    const { requestId, records, number, isLast } = batch
    this.#count(this.#env.sizeOf(batch), changes)
    const exchange = this.#current(requestId)
    if (exchange === undefined || exchange.request.tag !== STORE_TAGS.want) return
    if (exchange.compareRequest !== undefined) for (const record of records) exchange.differences.add('remote', record)
    if (number >= exchange.request.ids.length) return // there are at most as many batches as ids
    exchange.receivedBatches.add(number)
    if (isLast) exchange.batches = number + 1
    if (exchange.receivedBatches.size === exchange.batches) this.#fetch(exchange)
  }

  /** Capped at the current time, because peers reject times in the future. */
  get #syncedUntilMs(): number {
    return Math.min(this.#host.wallMs(), this.#host.records.syncState.syncedUntilMs)
  }

  #current(requestId: number): Exchange | undefined {
    return this.#exchange?.request.requestId === requestId ? this.#exchange : undefined
  }

  /** Processes the completed difference and starts fetching. */
  #onDifference(exchange: Exchange, theirsMs: number): void {
    const { have, need } = exchange.reconciler.difference
    if (exchange.compareRequest !== undefined) this.#listLocalKeys(have, exchange.differences)
    if (this.#host.acks.isAwaited) this.#confirmReplication(exchange, have)
    const kept = this.#isStaleComparedTo(theirsMs) ? this.#dropStale(have) : have
    exchange.sharedUntilMs = this.#sharedUntil(exchange.startedAtMs, kept)
    exchange.found = { missingLocally: need.length, missingRemotely: have.length }
    exchange.missing = this.#missingOf(need)
    this.#fetch(exchange)
  }

  #fetch(exchange: Exchange): void {
    const ids = exchange.missing.splice(0, MAX_FETCH_IDS)
    exchange.tries = 0
    if (ids.length > 0) return this.#requestRecords(exchange, ids)
    this.#saveSyncState(exchange)
    const found = { peer: exchange.peer, startedAtMs: exchange.startedAtMs, ...exchange.found }
    if (!exchange.isOutdated) this.#last = found
    this.#divergences.note(found)
    this.#end({ ...found, keys: exchange.differences.all })
  }

  #confirmReplication({ peer, number }: Exchange, have: readonly Uint8Array[]): void {
    const { acks, records } = this.#host
    acks.compared(peer, number, new Set(have.flatMap((id) => records.keyOf(id) ?? [])))
  }

  #listLocalKeys(ids: readonly Uint8Array[], differences: KeyDiffCollector): void {
    for (const id of ids.slice(0, MAX_LISTED_KEYS)) {
      const record = this.#host.records.bytesById(id)
      if (record !== undefined) differences.add('local', record)
    }
  }

  /** Filters out the records that have already arrived, so that a retry requests only the rest. */
  #missingOf(ids: readonly Uint8Array[]): Uint8Array[] {
    return ids.filter((id) => !this.#host.records.set.has({ time: 0, id }))
  }

  /** Persists the sync state after a completed exchange. */
  #saveSyncState({ startedAtMs, sharedUntilMs }: Exchange): void {
    const { records } = this.#host
    const { syncState } = records
    const sinceMs = startedAtMs - syncState.syncedUntilMs
    if (sinceMs >= 0 && sinceMs < SYNC_STATE_INTERVAL_MS) return // if negative, the stored time came from a clock that was ahead
    const shared = Math.min(startedAtMs, Math.max(syncState.sharedUntilMs, sharedUntilMs))
    records.syncState = { syncedUntilMs: startedAtMs, sharedUntilMs: shared }
  }

  /** Finishes the exchange. `difference` is undefined if it failed. */
  #end(difference?: ReplicaDifference): void {
    const exchange = this.#exchange
    this.#exchange = undefined
    exchange?.compareRequest?.callback(difference)
    if (exchange?.isOutdated === true || this.#compareRequests.length > 0) this.begin()
  }

  #createRequest(secret: number, body: Uint8Array): ReconcileRequest {
    return { tag: STORE_TAGS.request, requestId: this.#env.random(), syncedUntilMs: this.#syncedUntilMs, secret, body }
  }

  #requestRecords(exchange: Exchange, ids: readonly Uint8Array[]): void {
    exchange.request = { tag: STORE_TAGS.want, requestId: this.#env.random(), ids }
    exchange.receivedBatches = new Set()
    exchange.batches = undefined
    this.#send(exchange)
  }

  #send(exchange: Exchange): void {
    const { peer, request, tries } = exchange
    if (tries === 0) exchange.sentAt = this.#env.now()
    this.#count(this.#host.sender.send(peer, request))
    this.#wait(request, request.tag === STORE_TAGS.want ? 1 << tries : 1)
  }

  #count(movedBytes: number, changes: readonly Change[] = []): void {
    const { records, bytes, movedBytes: before } = this.#fetched
    const more = changes.reduce((sum, { after }) => sum + (after?.bytes.length ?? 0), 0)
    this.#fetched = { records: records + changes.length, bytes: bytes + more, movedBytes: before + movedBytes }
  }

  #wait({ requestId }: ReconcileRequest | FetchRequest, timeoutFactor: number): void {
    this.#env.setTimer(this.#retryMs * timeoutFactor, this.#host.timer, requestId)
  }

  /** Returns whether this node lags the peer by so much that the peer may have purged tombstones that it never saw. */
  #isStaleComparedTo(theirsMs: number): boolean {
    return theirsMs - this.#host.records.syncState.syncedUntilMs > this.#host.dormantMs
  }

  /** Drops the local-only records that had been shared before the outage, and returns the ids of the others. */
  #dropStale(have: readonly Uint8Array[]): Uint8Array[] {
    const { records, onStaleRecords } = this.#host
    const { sharedUntilMs } = records.syncState
    const isExpired = (id: Uint8Array): boolean => writtenMs(records.byId(id)) <= sharedUntilMs
    const rest = have.filter((id) => !isExpired(id))
    onStaleRecords(have.filter(isExpired).flatMap((id) => records.byId(id) ?? []))
    return rest
  }

  #sharedUntil(startedAtMs: number, have: readonly Uint8Array[]): number {
    if (have.length > MAX_INSPECTED) return 0
    return Math.min(startedAtMs, ...have.map((id) => writtenMs(this.#host.records.byId(id)) - 1))
  }

  #checkPeerTime(from: PeerId, syncedUntilMs: number): boolean {
    const aheadMs = syncedUntilMs - this.#host.maxTimestampMs()
    if (aheadMs > 0)
      this.#host.onInvalidMessage(
        from,
        `the peer's sync time is ${aheadMs} ms later than the allowed clock skew permits`,
      )
    return aheadMs <= 0
  }

  /** Runs a handler. If the peer's message is invalid, reports it and aborts the exchange with that peer. */
  #guard(from: PeerId, handle: () => void): void {
    try {
      handle()
    } catch (error) {
      if (!(error instanceof DecodeError || error instanceof ReconcileError)) throw error
      this.#host.onInvalidMessage(from, error.message)
      if (this.#exchange?.peer === from) this.#end()
    }
  }
}

function writtenMs(record: EncodedRecord | undefined): number {
  return record?.versions[0]?.stamp.wallMs ?? Number.POSITIVE_INFINITY
}
