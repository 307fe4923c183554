/** The optional plugins, and everything that is needed to write your own. This module also loads in a browser. */

// Optional plugins
export {
  cache,
  type Cache,
  type CacheApi,
  type CacheEvents,
  type CacheLoader,
  type CacheOptions,
  type CachePluginOptions,
  type CachePluginStats,
  type CacheRedis,
  type CacheStats,
  type CacheStore,
  type CacheGapReason,
  type WrapOptions,
} from '../features/cache/index.ts'
export {
  catalog,
  type Catalog,
  type CatalogApi,
  type CatalogNode,
  type CatalogOptions,
  type CatalogResource,
  type CatalogStats,
  type CatalogView,
  type DiscoverOptions,
  type ExternalNode,
  type HealthCheck,
  type HealthCheckInput,
  type HealthStatus,
  type Indexed,
  type InstanceQuery,
  type NodeDescription,
  type NodeUpdate,
  type Service,
  type ServiceInstance,
  type ServiceRegistration,
  type WatchOptions,
} from '../features/catalog/index.ts'
export { crossValidation } from '../features/cross-validation/index.ts'
export {
  federation,
  type Datacenter,
  type DatacenterImport,
  type DatacenterState,
  type FederatedInstances,
  type FederatedQuery,
  type Federation,
  type FederationApi,
  type FederationCallOptions,
  type FederationHandler,
  type FederationOptions,
  type FederationRequestOptions,
  type FederationStats,
  type ServiceReplica,
  type WanNode,
} from '../features/federation/index.ts'
export {
  ring,
  type BalanceOptions,
  type KeyHold,
  type Ring,
  type RingApi,
  type RingChange,
  type RingEvents,
  type RingMember,
  type RingOptions,
  type RingRequestOptions,
  type RingState,
  type RingStats,
} from '../features/ring/index.ts'
export {
  singleton,
  type Singleton,
  type SingletonApi,
  type SingletonEvents,
  type SingletonOptions,
  type SingletonTask,
  type StrictSingletonOptions,
} from '../features/singleton/index.ts'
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
} from '../features/strong-store/api.ts'
export { embeddedStore, type EmbeddedStoreApi, type EmbeddedStoreOptions } from '../features/strong-store/embedded.ts'
export { crdt, type CrdtApi } from '../features/crdt/index.ts'
export { payloads, type PayloadsApi } from '../features/payloads/index.ts'
export { store, type StoreApi } from '../features/store/index.ts'

// Default plugins, for `context.use()`
export { aggregate, type AggregateApi } from '../features/aggregate/index.ts'
export { evidence, type EvidenceApi } from '../features/evidence/index.ts'
export { partition, type PartitionApi } from '../features/partition/index.ts'
export { topics, type TopicsApi } from '../features/topics/index.ts'
export { reputation, type ReputationApi } from '../features/reputation/index.ts'
export { RemoteError, rpc, type RpcApi } from '../features/rpc/index.ts'
export { serf, type SerfApi } from '../features/serf/index.ts'

// Writing a plugin
export { HearsayError, type NodeWarning, WireError } from 'hearsay-common'
export type { FileHandle, FileStatus, FileSystem } from 'hearsay-common/io'
export type { Host, HostCrypto } from '../host/host.ts'
export type { BaseNodeEvent } from '../node/api.ts'
export type { BaseNode } from '../node/base-node.ts'
export type {
  AnyPlugin,
  MountOptions,
  Mounted,
  MountedProtocol,
  Plugin,
  PluginContext,
  PluginEvent,
  PluginMembership,
  ProtocolEvent,
  ProtocolPeers,
} from '../node/plugin.ts'
export type { SerfLayer, SwimLayer } from '../node/membership-layers.ts'
export type { NodeSettings } from '../node/settings.ts'
export type { Trust } from '../node/trust.ts'
export type { Signatures, SignedStatement, Signer, Statement, Verification } from '../core/signatures.ts'
export type { Drain } from '../node/leave.ts'
export type { DrainOptions, Finding } from '../transport/ports.ts'

// Writing a protocol
export type { Channel, Env, PeerId, TimerId } from '../core/env.ts'
export type {
  ConnectionLostEvent,
  LagEvent,
  LayerEvent,
  RuntimeEvent,
  UndeliverableEvent,
  UnreachableEvent,
} from '../core/event.ts'
export { BYTES, type Field, FLAG, FLOAT, HASH, INT, list, optional, PEER, record, TEXT, UINT } from '../core/fields.ts'
export type { Layer } from '../core/layer.ts'
export type { Message } from '../core/message.ts'
export type {
  MemberGoneEvent,
  MemberJoinedEvent,
  MemberLocation,
  MemberUpdatedEvent,
  MemberView,
  Peers,
} from '../core/ports.ts'
export { type Codecs, defineProtocol, type Protocol, type TrafficClass } from '../core/protocol.ts'
