/** Cluster membership, failure detection, pub/sub, replicated state and service discovery for Node.js, without a broker. */

// The node
export type { DurationStats, ExchangeStats, Overrides } from 'hearsay-common'
export type { BoundedStream, WaitOptions } from 'hearsay-common/io'
export type { TransportKind, TransportState, TransportStates } from './core/ports.ts'
export type { SnapshotOptions } from './features/snapshot/index.ts'
export type { SerfOptions } from './membership/serf/options.ts'
export type { Coordinate } from './membership/coordinates/coordinate.ts'
export { type ProfileName, PROFILES, type SwimOptions } from './membership/swim/options.ts'
export type {
  BaseNodeEvent,
  BaseNodeEvents,
  BaseNodeOptions,
  BaseNodeStats,
  Dialect,
  JoinResult,
  Logger,
  Member,
  MembershipStats,
  MemberStatus,
  ProtocolStatus,
} from './node/api.ts'
export type { EventStream, EventStreamOptions, TimedEvent } from './node/event-stream.ts'
export type { JoinOptions } from './node/joiner.ts'
export type { LeaveOptions, LeaveResult, UnconfirmedState } from './node/leave.ts'
export type { EventOf, Plugin, PluginEvent } from './node/plugin.ts'
export { coalesce } from './platform/coalesce.ts'
export { createNode } from './platform/create-node.ts'
export { optionsFromEnv } from './platform/lifecycle/options-from-env.ts'
export { handlePrimaryShutdown } from './platform/lifecycle/primary.ts'
export { createProbes, type ManagedNode, type ProbeOptions, type Probes } from './platform/lifecycle/probes.ts'
export { sharedNode } from './platform/lifecycle/shared-node.ts'
export { handleShutdown, type ShutdownOptions } from './platform/lifecycle/shutdown.ts'
export type { NodeOptions, SocketOptions, Transport } from './platform/options.ts'
export type { MissingPlugin, MissingPlugins } from './assembly/missing-plugins.ts'
export type { Codec, CodecName, CodecOption, SchemaResult, StandardSchema } from './plugin-api/codec.ts'
export type { Handle } from './plugin-api/handle.ts'
export type {
  CoalescedEvent,
  CoalescePeriods,
  CoalesceScheduler,
  MemberChange,
  MemberEvent,
  MembersEvent,
} from './assembly/coalescer.ts'
export type { DefaultPlugin, DefaultPluginOptions } from './assembly/default-plugins.ts'
export type { HearsayNode, NodeEvent, NodeEvents, NodeStats, PortableNodeOptions } from './assembly/plan-node.ts'
export type { Storm, StormOptions, StormSource } from './transport/storm-api.ts'

// Encryption
export type { KeysApi, KeysOptions } from './features/keys/index.ts'
export type {
  KeyChange,
  KeyChangeOptions,
  KeyOptions,
  KeyReport,
  ListKeysOptions,
  RetiringKeys,
  RotateOptions,
  RotationStep,
} from './features/keys/key-api.ts'
export type { NodeKeys } from './features/keys/node-keys.ts'
export type { KeyInput } from './transport/keyring.ts'
export type { TlsFiles } from 'hearsay-common/node'

// Diagnostics and statistics
export type { Diagnosis, SeedState } from './features/diagnostics/diagnosis.ts'
export type {
  HistoryEntry,
  HistoryEntryData,
  LastAck,
  MemberHistory,
  PhiCurve,
  ProbeFailure,
} from './features/diagnostics/history-api.ts'
export type { DiagnosticsApi } from './features/diagnostics/index.ts'
export type { ProbeFailedEvent } from './membership/swim/detection-events.ts'
export type { TrafficCounters } from './transport/context.ts'
export type { MessageTotals } from './transport/message-counts.ts'
export type { Finding } from './transport/ports.ts'
export type { RelayedMember } from './transport/router.ts'
export type { TransportStats } from './transport/transport.ts'

// Tracing
export type { TraceContext } from './core/trace-context.ts'
export type { BaseOperation, Operations } from './plugin-api/operations.ts'

// Errors and warnings
export { HearsayError, type HearsayErrorCode, type NodeWarning } from 'hearsay-common'
export type { CodeOf, Codes, DropCode, DropCounts, FindingCode, PluginCode, WarningCode } from 'hearsay-common'
export { PlainValueError } from './codec/plain-value.ts'
export { RemoteError } from './features/rpc/api.ts'

// Topics
export type { RetentionOptions } from './features/topics/protocol/options.ts'
export type {
  ConfirmOptions,
  Delivery,
  OrderName,
  OverflowPolicy,
  PublishOptions,
  PublishResult,
  ReadyOptions,
  TopicEvents,
  TopicGap,
  TopicMessage,
  TopicOptions,
} from './features/topics/topic-api.ts'
export type { Topic } from './features/topics/topic.ts'
export type { MessageArrival, MessageTrace, TraceOptions } from './features/topics/tracing.ts'
export type { Verdict } from './plugin-api/verdict.ts'

// Requests, queries and user events
export type { RequestContext, RequestHandler, RequestOptions } from './features/rpc/api.ts'
export type { QueryAnswer, QueryOptions, QuerySummary } from './features/serf/query-api.ts'
export type { ReceivedQuery } from './features/serf/received-query.ts'
export type { RunningQuery } from './features/serf/running-query.ts'
export type { RemoveOptions, SendResult, UserEventDelivery } from './features/serf/serf-api.ts'

// Stores
export type { RecordStorage, StorageWrite } from './core/record-storage.ts'
export type { ClosableStorage } from './host/host.ts'
export type {
  BackupOptions,
  BackupProgress,
  BackupReader,
  BackupResult,
  BackupWriter,
  KeySelection,
  RestoreChange,
  RestoreOptions,
  RestoreResult,
} from './features/backup/index.ts'
export type { ReplicatedStore } from './features/store/replicated-store.ts'
export type {
  ComparisonInfo,
  ConflictPolicy,
  DivergenceInfo,
  OpenStoreOptions,
  StoredChange,
  StoredEntry,
  StoreDifference,
  StoredWrite,
  StoredWriteOptions,
  StoreEvents,
  StoreInfo,
  StoreWatchOptions,
  WriteAckOptions,
} from './features/store/store-api.ts'
export type { StoreSession } from './features/store/store-session.ts'
export { type EtcdOptions, etcdStore } from './platform/etcd/index.ts'
export type { FetchStats, KeyDifference, LastWrite } from './features/store/protocol/replica/comparison.ts'
export type { WriteOptions } from './features/store/protocol/replica/entry.ts'
export type { StoreOptions } from './features/store/protocol/replica/options.ts'
export type { StoreQuarantine } from './features/store/store-quarantine.ts'

// CRDTs
export type { ByteReader, ByteWriter } from 'hearsay-common'
export type { PlainValue } from './codec/plain-value.ts'
export { BoundedCounter } from './features/crdt/protocol/types/bounded-counter.ts'
export type { CounterTable } from './features/crdt/protocol/types/counter-table.ts'
export type { Crdt, CrdtHooks, CrdtState, CrdtStateClass, ReplicaContext } from './features/crdt/protocol/types/crdt.ts'
export type { DotStore } from './features/crdt/protocol/types/dot-store.ts'
export type {
  EscrowAccount,
  EscrowReserve,
  EscrowTransfer,
  EscrowVote,
} from './features/crdt/protocol/types/escrow-account.ts'
export type { EscrowLedger } from './features/crdt/protocol/types/escrow-ledger.ts'
export type { Escrow, EscrowRejection, EscrowResult, RightsHolder } from './features/crdt/protocol/types/escrow.ts'
export { Flag } from './features/crdt/protocol/types/flag.ts'
export { GCounter } from './features/crdt/protocol/types/g-counter.ts'
export { LwwMap } from './features/crdt/protocol/types/lww-map.ts'
export { LwwRegister } from './features/crdt/protocol/types/lww-register.ts'
export type { LwwEntry, LwwState } from './features/crdt/protocol/types/lww-state.ts'
export { MvRegister } from './features/crdt/protocol/types/mv-register.ts'
export { type CausalType, OrMap } from './features/crdt/protocol/types/or-map.ts'
export { OrSet } from './features/crdt/protocol/types/or-set.ts'
export type { CrdtPath, DotEntry } from './features/crdt/protocol/types/path-tree.ts'
export { PnCounter } from './features/crdt/protocol/types/pn-counter.ts'
export { Stock } from './features/crdt/protocol/types/stock.ts'
export type { WriterState, WriterTable, WriterTransfer } from './features/crdt/protocol/types/writer-table.ts'
export type { CrdtOptions, ReplicatedValue, ReplicatedValueEvents } from './features/crdt/replicated-value.ts'
export type { CausalContext, Dot } from './replication/clocks/causal-context.ts'
export type { HybridClock, HybridClockOptions } from './replication/clocks/hybrid-clock.ts'
export type { HybridTimestamp } from './replication/clocks/timestamp.ts'
export { type Causality, VersionVector } from './replication/clocks/version-vector.ts'

// Large payloads
export type { FetchOptions, PayloadOffer, PayloadProgress, ShareOptions } from './features/payloads/payload-api.ts'
export type { SharedPayload } from './features/payloads/shared-payload.ts'

// Aggregates
export type { Gauge, GaugeEvents, GaugeOptions } from './features/aggregate/gauge.ts'
export type { AggregationSettings } from './features/aggregate/gauges.ts'
export type { GroupBy } from './features/aggregate/group-by.ts'
export type { Aggregate, Estimate } from './features/aggregate/protocol/aggregates.ts'

// Partitions
export type { PartitionPluginOptions } from './features/partition/index.ts'
export type {
  LinkChange,
  PartitionEvent,
  PartitionSettings,
  PartitionView,
} from './features/partition/partition-api.ts'
export type { Partition } from './features/partition/partition.ts'
export type {
  BrokenLink,
  HealingPhase,
  HealingProgress,
  HealingReport,
  QuorumStatus,
} from './features/partition/protocol/events.ts'
export type { PartitionOptions, PartitionPolicy } from './features/partition/protocol/options.ts'

// Strict mode
export type { EquivocationProof, Revocation } from './features/evidence/api.ts'
export type { ReputationOptions } from './features/reputation/protocol/options.ts'
export type { CertificateRequest, KeyPair, StrictOptions } from './node/identity.ts'
export { createKeyPair, issueCertificate } from './platform/identity.ts'
export { authorizeKeyChange, createRevocation, verifyProof } from './platform/operator.ts'

// Failure detectors, which also work without a node
export type { AccrualApi, AccrualDetectorStats, AccrualPluginOptions, AccrualStats } from './features/accrual/index.ts'
export {
  AdaptiveThreshold,
  type AdaptiveThresholdOptions,
} from './membership/detection/adaptive-threshold/adaptive-threshold.ts'
export type { AccrualDetector } from './membership/detection/phi/accrual-detector.ts'
export { AkkaPhiAccrual, type AkkaPhiOptions } from './membership/detection/phi/akka-phi-accrual.ts'
export { CassandraPhiAccrual, type CassandraPhiOptions } from './membership/detection/phi/cassandra-phi-accrual.ts'
export type { AccrualOptions, AdaptiveAccrualOptions } from './membership/detection/phi/evidence/options.ts'
export type { NormalAccrual, NormalSettings } from './membership/detection/phi/normal-accrual.ts'
export { PhiAccrual, type PhiAccrualOptions } from './membership/detection/phi/phi-accrual.ts'
