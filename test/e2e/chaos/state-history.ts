import type { Stamped } from '../../support/history-file.ts'

/** The keyed collections, and whether each is on disk: two stores, an `OrSet` and an `LwwMap`. */
export const IS_DURABLE = { sessions: false, orders: true, tags: false, prices: true } as const

/** The longest key that a store accepts. */
export const MAX_KEY_BYTES = 512

/** The name of a store, set or map. */
export type Collection = keyof typeof IS_DURABLE

/** A `GCounter` and a `PnCounter`, both in memory. */
export type Counter = 'visits' | 'balance'

/** `tickets` go through all faults. `vouchers` are added in the last phase, which has only graceful leaves. */
export type StockName = 'tickets' | 'vouchers'

/** A write to a collection. The value that it writes identifies it. */
export interface KeyWrite {
  readonly name: Collection
  readonly key: string
  /** The id of the write whose value the client had just read from this key. */
  readonly replaces?: string | undefined
  /** Absent for a value that stays. */
  readonly removal?: 'delete' | 'ttl' | undefined
  /** Whether the write waits for `replicas: 2`. */
  readonly isReplicated?: boolean | undefined
  readonly isOverLimit?: boolean | undefined
}

/** A write to a counter. */
export interface CounterWrite {
  readonly name: Counter
  readonly amount: number
}

/** All that a client can read. */
export interface Snapshot {
  /** The client's wall clock, just before it read. */
  readonly wallMs: number
  /** For each key, the id of the write whose value it has. */
  readonly collections: Readonly<Record<Collection, Readonly<Record<string, string>>>>
  readonly counters: Readonly<Record<Counter, number>>
  readonly stocks: Readonly<Record<StockName, number>>
  readonly digests: readonly string[]
  /** The last result of the aggregate, to which each client contributes its number plus one. */
  readonly aggregate?: { readonly contributors: number; readonly sum: number } | undefined
}

/** An operation or observation of a client, or a fault that affected it. */
export type StateObservation =
  /** The client is about to write. */
  | ({ readonly type: 'writing'; readonly id: string } & (KeyWrite | CounterWrite))
  /** `expiresBy` is by the writer's wall clock. */
  | { readonly type: 'acknowledged'; readonly id: string; readonly expiresBy?: number | undefined }
  | { readonly type: 'rejected'; readonly id: string; readonly code: string }
  /** The client has found the values of these writes in a store's quarantine, and discards them. */
  | { readonly type: 'quarantined'; readonly ids: readonly string[] }
  | { readonly type: 'stocked' | 'sold'; readonly name: StockName; readonly units: number }
  | { readonly type: 'shared' | 'fetched'; readonly id: string; readonly sha256: string }
  | ({ readonly type: 'snapshot' } & Snapshot)
  /** `leave()` has resolved, and has reported the state with these names. */
  | { readonly type: 'left'; readonly unconfirmed: readonly string[] }
  /** The client has stopped writing, and all of its writes have settled. */
  | { readonly type: 'finished' }
  | { readonly type: 'killed'; readonly isDiskLost: boolean }
  /** Every running client has shown all writes that were acknowledged before `cutoff`. It is about no single client. */
  | { readonly type: 'checkpoint'; readonly cutoff: number }

/** An observation with its client's number, and its time on the machine's monotonic clock. */
export type StateEntry = Stamped<StateObservation>

/** The entries of one type. */
export type EntryOf<Type extends StateEntry['type']> = StateEntry & { readonly type: Type }
