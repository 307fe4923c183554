import type { TrafficCounter } from './traffic-counter.ts'

/** Key-value pairs that are written in one transaction. */
export type Batch = readonly (readonly [key: string, value: string])[]

/** One replica of a string-to-string map. It accepts writes without coordination. */
export interface MapReplica {
  get(key: string): string | undefined
  /** Writes one value as a separate change. */
  set(key: string, value: string): void
  /** Encodes the full state, as it would be stored or sent to a new replica. */
  encode(): Uint8Array
}

/** An implementation of a replicated map. */
export interface MapImplementation<Copy extends MapReplica> {
  build(batches: readonly Batch[]): Copy
  load(encoded: Uint8Array): Copy
  /** Synchronizes two replicas that have not communicated before. All messages are recorded in `traffic`. */
  reconcile(local: Copy, remote: Copy, traffic: TrafficCounter): void
}
