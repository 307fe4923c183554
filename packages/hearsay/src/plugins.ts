/** The plugins of the library. This module also loads in a browser. */

// Caches
export type { Cache, CacheApi, CacheOptions, CachePluginOptions } from './features/cache/api.ts'
export { cache, type CachePluginStats } from './features/cache/index.ts'

// The service catalog
export type {
  Catalog,
  CatalogApi,
  CatalogOptions,
  CatalogStats,
  CatalogView,
  DiscoverOptions,
  HealthStatus,
  Service,
  ServiceInstance,
  ServiceRegistration,
} from './features/catalog/api.ts'
export { catalog } from './features/catalog/index.ts'

// Federation
export type { Federation, FederationApi, FederationOptions, FederationStats } from './features/federation/api.ts'
export { federation } from './features/federation/index.ts'

// The quorum
export type { Quorum, QuorumApi, QuorumRecord, QuorumState, QuorumVoter } from './features/quorum/api.ts'
export { witness } from './features/quorum/index.ts'

// Rings and singletons
export type { KeyHold, Ring, RingApi, RingChange, RingMember, RingOptions, RingStats } from './features/ring/api.ts'
export { ring } from './features/ring/index.ts'
export type {
  Singleton,
  SingletonApi,
  SingletonOptions,
  SingletonTask,
  StrictSingletonOptions,
} from './features/singleton/api.ts'
export { singleton } from './features/singleton/index.ts'

// Sharded maps
export type {
  ShardedMap,
  ShardedMapApi,
  ShardedMapEntry,
  ShardedMapOptions,
  ShardedMapRestoreResult,
  ShardedMapSetOptions,
} from './features/sharded-map/api.ts'
export { shardedMap, type ShardedMapSource } from './features/sharded-map/index.ts'

// Strong stores
export type { StrongEntry, StrongLease, StrongResult, StrongStore } from './features/strong-store/api.ts'
export { embeddedStore, type EmbeddedStoreApi, type EmbeddedStoreOptions } from './features/strong-store/embedded.ts'

// Others
export { crdt, type CrdtApi } from './features/crdt/index.ts'
export type { OpenCrdtOptions } from './features/crdt/replicated-value.ts'
export { crossValidation } from './features/cross-validation/index.ts'
export { payloads, type PayloadsApi, type PayloadsStats } from './features/payloads/index.ts'
export { store, type StoreApi } from './features/store/index.ts'

// Default plugins, for `context.use()`
export { aggregate, type AggregateApi } from './features/aggregate/index.ts'
export type { EvidenceApi, EvidenceEvent } from './features/evidence/api.ts'
export { evidence } from './features/evidence/index.ts'
export { partition, type PartitionApi } from './features/partition/index.ts'
export type { ReputationEvent, ReputationStats } from './features/reputation/api.ts'
export { reputation, type ReputationApi } from './features/reputation/index.ts'
export type { Reputation } from './features/reputation/reputation.ts'
export type { RpcStats } from './features/rpc/api.ts'
export { rpc, type RpcApi } from './features/rpc/index.ts'
export { serf } from './features/serf/index.ts'
export type { SerfApi, SerfPluginEvent, SerfStats } from './features/serf/serf-api.ts'
export { topics, type TopicsApi, type TopicsPluginEvent, type TopicsStats } from './features/topics/index.ts'
