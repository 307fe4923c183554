/** The plugins of the library. This module also loads in a browser. */

// Caches
export type {
  Cache,
  CacheApi,
  CacheLoader,
  CacheOptions,
  CachePluginOptions,
  CacheStore,
} from '../features/cache/api.ts'
export { cache, type CachePluginStats } from '../features/cache/index.ts'

// The service catalog
export type {
  Catalog,
  CatalogApi,
  CatalogNode,
  CatalogOptions,
  CatalogResource,
  CatalogStats,
  CatalogView,
  ExternalNode,
  HealthCheck,
  HealthStatus,
  NodeDescription,
  Service,
  ServiceInstance,
  ServiceRegistration,
} from '../features/catalog/api.ts'
export { catalog } from '../features/catalog/index.ts'

// Federation
export type {
  Datacenter,
  DatacenterImport,
  FederatedQuery,
  Federation,
  FederationApi,
  FederationOptions,
  FederationStats,
} from '../features/federation/api.ts'
export { federation } from '../features/federation/index.ts'

// Rings and singletons
export type { KeyHold, Ring, RingApi, RingChange, RingOptions, RingState, RingStats } from '../features/ring/api.ts'
export { ring } from '../features/ring/index.ts'
export type { Singleton, SingletonApi, SingletonOptions, SingletonTask } from '../features/singleton/api.ts'
export { singleton } from '../features/singleton/index.ts'

// Sharded maps
export type {
  ShardedMap,
  ShardedMapApi,
  ShardedMapEntry,
  ShardedMapOptions,
  ShardedMapSetOptions,
} from '../features/sharded-map/api.ts'
export { shardedMap } from '../features/sharded-map/index.ts'

// Strong stores
export type {
  StrongChange,
  StrongEntry,
  StrongGuard,
  StrongOperation,
  StrongRange,
  StrongSnapshot,
  StrongStore,
} from '../features/strong-store/api.ts'
export { embeddedStore, type EmbeddedStoreApi } from '../features/strong-store/embedded.ts'

// Alertmanager
export {
  alertmanager,
  type Alertmanager,
  type AlertmanagerApi,
  type AlertNotification,
  type Silence,
} from '../features/alertmanager/index.ts'

// Others
export { crdt, type CrdtApi } from '../features/crdt/index.ts'
export { crossValidation } from '../features/cross-validation/index.ts'
export { payloads, type PayloadsApi, type PayloadsStats } from '../features/payloads/index.ts'
export { store, type StoreApi } from '../features/store/index.ts'

// Default plugins, for `context.use()`
export { aggregate } from '../features/aggregate/index.ts'
export { evidence } from '../features/evidence/index.ts'
export { partition } from '../features/partition/index.ts'
export { reputation } from '../features/reputation/index.ts'
export { rpc, type RpcApi } from '../features/rpc/index.ts'
export { serf } from '../features/serf/index.ts'
export { topics, type TopicsApi } from '../features/topics/index.ts'
