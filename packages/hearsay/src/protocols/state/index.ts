export type { Aggregate, AggregatedEvent, Aggregates, Estimate } from './aggregate/aggregates.ts'
export { Aggregation, type QuantitySource } from './aggregate/aggregation.ts'
export { AGGREGATION_PROTOCOL } from './aggregate/protocol.ts'
export * from './clocks/index.ts'
export * from './crdt/index.ts'
export type { ByteReader } from './encoding/byte-reader.ts'
export type { ByteWriter } from './encoding/byte-writer.ts'
export { DecodeError } from './encoding/decode-error.ts'
export { type PlainValue, PlainValueError } from './encoding/plain-value.ts'
export * from './reconcile/index.ts'
export { STORE_PROTOCOL } from './stores/protocol.ts'
export { CrdtReplicator } from './values/crdt-replicator.ts'
export type {
  FetchStats,
  KeyDifference,
  LastWrite,
  StoreComparison,
  ReplicaDifference,
} from './store/comparison.ts'
export type { StoreEntry, StoreWrite, WriteCallbacks, WriteOptions } from './store/entry.ts'
export type { StoreClockSkewEvent, StoreEvent, StoreQuarantinedEvent, StoreRejectedEvent } from './store/events.ts'
export { type StoreOptions, storeOptions } from './store/options.ts'
export type { ConflictPolicy } from './store/policies.ts'
export { MemoryStorage, type RecordStorage, type StorageWrite } from './store/storage.ts'
export { StoreError } from './store/store-error.ts'
export type { CausalSession } from './store/session.ts'
export { StoreReplica } from './store/store-replica.ts'
export type { HandoverResult } from './stores/handover.ts'
export type { MultiplexedStore } from './stores/multiplexed-store.ts'
export { StoreMultiplexer } from './stores/store-multiplexer.ts'
export type { HandoverFailure, ValueProblem } from './values/events.ts'
export type { ValueJournal } from './values/ports.ts'
export { VALUES_PROTOCOL } from './values/protocol.ts'
export { type Causality, VersionVector } from './clocks/version-vector.ts'
