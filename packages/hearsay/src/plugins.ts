/** The plugins of the library. This module also loads in a browser. */

// Caches
export type {
  Cache,
  CacheApi,
  CacheEvents,
  CacheGapReason,
  CacheLoader,
  CacheOptions,
  CachePluginOptions,
  CacheRedis,
  CacheStats,
  CacheStore,
  WrapOptions,
} from './features/cache/api.ts'
export { cache, type CachePluginStats } from './features/cache/index.ts'

// The service catalog
export type {
  Catalog,
  CatalogApi,
  CatalogEvents,
  CatalogIndexes,
  CatalogNode,
  CatalogOptions,
  CatalogResource,
  CatalogStats,
  CatalogView,
  CatalogWatchOptions,
  DiscoverOptions,
  ExternalNode,
  HealthCheck,
  HealthCheckInput,
  HealthStatus,
  InstanceQuery,
  NodeDescription,
  NodeUpdate,
  Service,
  ServiceInstance,
  ServiceRegistration,
} from './features/catalog/api.ts'
export { catalog } from './features/catalog/index.ts'

// Federation
export type {
  Datacenter,
  DatacenterImport,
  DatacenterState,
  FederatedInstances,
  FederatedQuery,
  Federation,
  FederationApi,
  FederationCallOptions,
  FederationHandler,
  FederationOptions,
  FederationRequestOptions,
  FederationStats,
  ServiceReplica,
  WanNode,
} from './features/federation/api.ts'
export { federation } from './features/federation/index.ts'

// The quorum
export type { Quorum, QuorumApi, QuorumState, QuorumVoter } from './features/quorum/api.ts'
export { witness } from './features/quorum/index.ts'

// Rings and singletons
export type {
  BalanceOptions,
  KeyHold,
  Ring,
  RingApi,
  RingChange,
  RingEvents,
  RingMember,
  RingOptions,
  RingRequestOptions,
  RingState,
  RingStats,
} from './features/ring/api.ts'
export { ring } from './features/ring/index.ts'
export type {
  Singleton,
  SingletonApi,
  SingletonEvents,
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
  ShardedMapEvents,
  ShardedMapOptions,
  ShardedMapRestoreOptions,
  ShardedMapRestoreResult,
  ShardedMapScanOptions,
  ShardedMapSetOptions,
} from './features/sharded-map/api.ts'
export { shardedMap, type ShardedMapSource } from './features/sharded-map/index.ts'

// Strong stores
export type {
  StrongCallOptions,
  StrongChange,
  StrongEntry,
  StrongGuard,
  StrongLease,
  StrongOperation,
  StrongRange,
  StrongResult,
  StrongSnapshot,
  StrongStatus,
  StrongStore,
  StrongTransaction,
} from './features/strong-store/api.ts'
export { embeddedStore, type EmbeddedStoreApi, type EmbeddedStoreOptions } from './features/strong-store/embedded.ts'

// Others
export { crdt, type CrdtApi } from './features/crdt/index.ts'
export type { DurableCrdtOptions, OpenCrdtOptions } from './features/crdt/replicated-value.ts'
export { crossValidation } from './features/cross-validation/index.ts'
export { payloads, type PayloadsApi, type PayloadsStats } from './features/payloads/index.ts'
export type { PayloadOfferHandler, PayloadStats } from './features/payloads/payload-api.ts'
export { store, type StoreApi } from './features/store/index.ts'

// Default plugins, for `context.use()`
export { aggregate, type AggregateApi } from './features/aggregate/index.ts'
export type { EvidenceApi, EvidenceEvent } from './features/evidence/api.ts'
export { evidence } from './features/evidence/index.ts'
export { partition, type PartitionApi } from './features/partition/index.ts'
export type {
  MemberScore,
  QuarantinedMember,
  ReportOutcome,
  ReputationEvent,
  ReputationReport,
  ReputationStats,
} from './features/reputation/api.ts'
export { reputation, type ReputationApi } from './features/reputation/index.ts'
export type { QuarantineCause, QuarantineRecord } from './features/reputation/protocol/protocol.ts'
export type { ReputationScore } from './features/reputation/protocol/scores.ts'
export type { Reputation } from './features/reputation/reputation.ts'
export type { RequestHandlerOptions, RpcStats } from './features/rpc/api.ts'
export type { CallCodec, CallInput, CallValue } from './features/rpc/call-codec.ts'
export { rpc, type RpcApi } from './features/rpc/index.ts'
export { serf } from './features/serf/index.ts'
export type { SendOptions, SerfApi, SerfPluginEvent, SerfStats } from './features/serf/serf-api.ts'
export { topics, type TopicsApi, type TopicsPluginEvent, type TopicsStats } from './features/topics/index.ts'
export type { BroadcastStats, ValidationStats } from './features/topics/topic-api.ts'
