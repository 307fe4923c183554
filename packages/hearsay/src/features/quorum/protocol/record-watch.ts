import { OUTAGE_MS } from '../../../core/outage.ts'
import { GIVE_UP_MS } from './attendance.ts'
import type { QuorumContext } from './context.ts'
import type { RecordContent, RecordStore } from './record-content.ts'

/** A record whose stamp is this old is abandoned, in milliseconds. A group that serves renews it every 20 seconds. */
const ABANDONED_MS = GIVE_UP_MS.diskless
/** New machines wait only until a request finds a stamp this old, because without a record they would not wait at all. */
const LAPSED_MS = OUTAGE_MS
/** Another installation keeps its record through an outage of this length, in milliseconds. */
const RESERVED_MS = 3_600_000

/**
 * The result of this process's latest exchange with the record.
 *
 * - `pending`: none has ended.
 * - `working`
 * - `failing`
 */
export type Contact = 'pending' | 'working' | 'failing'

/**
 * What the record is to this process.
 *
 * - `own`: it belongs to this cluster, and may vote.
 * - `vacant`: this cluster may take it.
 * - `busy`: another group may be using it, so this process only reads it.
 */
export type Standing = 'own' | 'vacant' | 'busy'

/** Knows the record's last content, and judges whose it is. See README.md. */
export class RecordWatch {
  contact: Contact = 'pending'
  /** Undefined if the record is empty, or has never been read. */
  content: RecordContent | undefined
  /** When the content was last read or written, by `env.now()`. */
  seenAt: number = Number.NEGATIVE_INFINITY
  /** Whether another process has renewed the stamp of the same cluster between two of this one's requests. */
  hasSeenRenewal = false
  readonly #context: QuorumContext
  readonly #store: RecordStore
  /** When the stamp was renewed, by `env.now()`. It lies between the request that first saw it and the one before. */
  #stampedAt = Number.NEGATIVE_INFINITY
  /** Since when every request has succeeded, and has found the same stamp. It is infinite after a failure. */
  #unchangedSince = Number.POSITIVE_INFINITY
  /** Whether this process has found a cluster in the record. It then does not take it while that cluster restarts. */
  #hasSeenInUse = false
  /** The id under which the record has been `own`. A later stamp does not end that. */
  #trustedId = 0

  constructor(context: QuorumContext, store: RecordStore) {
    this.#context = context
    this.#store = store
  }

  get standing(): Standing {
    const { content } = this
    if (content === undefined) return 'vacant'
    if (this.#isOwn(content)) return 'own'
    if (content.id === 0 && !this.#hasSeenInUse) return 'vacant'
    if (!this.isKin) return this.isAbandoned && this.#ageMs >= RESERVED_MS ? 'vacant' : 'busy'
    return content.id === 0 || this.isAbandoned || this.hasStamped ? 'vacant' : 'busy'
  }

  /** Whether this installation has written the record: a node with its key, and of its cluster or with its seeds. */
  get isKin(): boolean {
    const { content } = this
    if (content === undefined || !this.#store.hasKey(content.origin.key)) return false
    return this.#isOfThisCluster(content) || content.origin.site === this.#store.origin.site
  }

  /** Whether a group has served recently. That rests on two wall clocks until this process has seen the stamp change. */
  get isFresh(): boolean {
    return this.content !== undefined && this.content.id !== 0 && this.#ageMs < ABANDONED_MS
  }

  /** The time from the last request until the stamp will have missed a refresh, in milliseconds. It is negative after that. */
  get msUntilLapse(): number {
    return this.#stampedAt + LAPSED_MS - this.seenAt
  }

  /** Whether this process has watched the stamp stay the same for so long that no group can be renewing it. */
  get isAbandoned(): boolean {
    return this.seenAt - this.#unchangedSince >= ABANDONED_MS
  }

  /** Whether the stamp is this process's. */
  get hasStamped(): boolean {
    return this.content?.stamp.instance === this.#context.owner.instance
  }

  /** Whether the record has the ledger of this process's cluster, whichever group has written it. */
  get hasThisCluster(): boolean {
    return this.content !== undefined && this.#isOfThisCluster(this.content)
  }

  onRead(content: RecordContent | undefined): void {
    const { env, owner } = this.#context
    const now = env.now()
    const last = this.content?.stamp
    const isNewStamp = content?.stamp.at !== last?.at || content?.stamp.instance !== last?.instance
    if (isNewStamp && content !== undefined)
      this.#stampedAt = Math.max(this.seenAt, now - Math.max(0, owner.wallClock() - content.stamp.at))
    if (isNewStamp) this.hasSeenRenewal = content?.id === this.content?.id
    this.#unchangedSince = isNewStamp ? now : Math.min(this.#unchangedSince, now)
    this.#hasSeenInUse ||= content !== undefined && content.id !== 0
    this.content = content
    this.seenAt = now
  }

  onWritten(content: RecordContent): void {
    this.onRead(content)
    this.hasSeenRenewal = false
    if (this.#isOfThisCluster(content)) this.trust(content)
  }

  onFailed(): void {
    this.contact = 'failing'
    this.#unchangedSince = Number.POSITIVE_INFINITY
  }

  /** Keeps the record `own` after the peer that has vouched for it is gone. */
  trust({ id }: RecordContent): void {
    this.#trustedId = id
  }

  distrust(): void {
    this.#trustedId = 0
  }

  get #ageMs(): number {
    return this.#context.env.now() - this.#stampedAt
  }

  /**
   * A copy of a data directory has the cluster's id too, and must not vote beside its original. So a new process uses a
   * fresh record only if a live peer does.
   */
  #isOwn(content: RecordContent): boolean {
    if (!this.#isOfThisCluster(content)) return false
    const isVouchedFor = (): boolean => this.#context.peers.known.some(({ status }) => status.record === content.id)
    return content.id === this.#trustedId || isVouchedFor() || (this.isKin && !this.isFresh)
  }

  #isOfThisCluster({ id, state }: RecordContent): boolean {
    return id !== 0 && state.roster.id === this.#context.ledger.roster.id
  }
}
