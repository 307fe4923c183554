import type { Stamp } from '../clocks/stamp.ts'

/** What the application reads. */
export interface StoreEntry {
  /** One; or several, the latest first, where the policy is to show all that did not know of each other. */
  readonly values: readonly Uint8Array[]
  /** When the latest of them was written. */
  readonly stamp: Stamp
  /** To be given to a write that is to replace what was read here, and nothing else. */
  readonly seen: readonly Stamp[]
}

/** How a key is written. */
export interface WriteOptions {
  /** How long the value is there, ms. Default for ever. */
  readonly ttlMs?: number
  /** What the writer has read, where several values may be kept. Default all that is here. */
  readonly seen?: readonly Stamp[]
}

/** One of the writes of a batch. */
export interface StoreWrite extends WriteOptions {
  readonly key: string
  /** Undefined deletes the key. */
  readonly value: Uint8Array | undefined
}

/** A key has changed, wherever it was written. */
export interface StoreChange {
  readonly key: string
  /** Undefined if it was deleted, or has expired. */
  readonly entry: StoreEntry | undefined
  /** To be given to `Store.watch` by who goes on later. */
  readonly version: number
}
