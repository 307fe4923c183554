import { BoundedMap } from '../../../base/bounded-map.ts'
import { sha256 } from '../../../base/sha256.ts'
import { SipHash } from '../../../base/siphash.ts'
import { encodeUtf8 } from '../../../base/utf8.ts'
import type { PeerId, TimerId } from '../../../core/env.ts'
import type { CrdtReplica } from '../crdt/replica.ts'
import type { DeltaBuffer } from './delta-buffer.ts'

/** The type-independent part of a replica that anti-entropy uses. */
type UntypedReplica = Pick<CrdtReplica<never, unknown>, 'receive' | 'summary' | 'since' | 'hooks'>

/** Bounds of the anti-entropy interval, which resets after a change and doubles while the value is idle. */
const MIN_INTERVAL_MS = 1000
const MAX_INTERVAL_MS = 64_000
/** Limits the summary traffic of a constantly changing value, in bytes per millisecond. */
const MAX_RATE = 256
/** Peers tracked per value, which is more than an idle node contacts in half an hour. */
const MAX_PEERS = 32

const HASH = new SipHash(new Uint8Array(16))

/** An open CRDT replica and its anti-entropy state. */
export class ValueSyncState {
  readonly name: string
  readonly kind: string
  readonly replica: UntypedReplica
  readonly deltaBuffer: Pick<DeltaBuffer<never>, 'take'>
  /** The rendezvous key under which the nodes that have the value open find each other. */
  readonly interest: Uint8Array
  /** The peers that had the value open at the last contact. */
  readonly peers: BoundedMap<PeerId, true> = new BoundedMap(MAX_PEERS)
  /** The key of this value's timers. */
  readonly id: number
  timer: TimerId = 0
  /** Whether the replica is waiting to sync with a peer. */
  isCatchingUp = false
  /** When the last catch-up request was sent. */
  requestedAt: number = Number.NEGATIVE_INFINITY
  #intervalMs = MIN_INTERVAL_MS
  #hash: number | undefined
  #size = 0

  constructor(
    id: number,
    name: string,
    kind: string,
    replica: UntypedReplica,
    deltaBuffer: Pick<DeltaBuffer<never>, 'take'>,
  ) {
    this.id = id
    this.name = name
    this.kind = kind
    this.replica = replica
    this.deltaBuffer = deltaBuffer
    this.interest = sha256(encodeUtf8(`value ${name}`))
  }

  /** The hash of the summary, which is equal for equal states. Never 0. */
  get hash(): number {
    if (this.#hash === undefined) {
      const summary = this.replica.summary()
      this.#size = summary.length
      this.#hash = HASH.hash48(summary) + 1
    }
    return this.#hash
  }

  /** The current anti-entropy interval in milliseconds. */
  get intervalMs(): number {
    return this.#intervalMs
  }

  /** Doubles the interval. */
  backOff(): void {
    this.#intervalMs = Math.min(2 * this.#intervalMs, MAX_INTERVAL_MS)
  }

  /** Resets the interval to the minimum for the summary's size. Returns whether it became shorter. */
  resetInterval(): boolean {
    const before = this.#intervalMs
    this.#intervalMs = Math.min(Math.max(MIN_INTERVAL_MS, this.#size / MAX_RATE), MAX_INTERVAL_MS)
    return before > this.#intervalMs
  }

  /** Invalidates the cached hash. */
  onChange(): void {
    this.#hash = undefined
  }
}
