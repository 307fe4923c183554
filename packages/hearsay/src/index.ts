/** Cluster membership, failure detection, pub/sub, replicated state and service discovery for Node.js, without a broker. */
export {
  type ByteReader,
  type ByteWriter,
  type DurationStats,
  type ExchangeStats,
  HearsayError,
  type HearsayErrorCode,
  type NodeWarning,
  type Overrides,
} from 'hearsay-common'
export { PLAIN_SWIM, PROFILES, type ProfileName, type SwimOptions } from './membership/swim/options.ts'
export { SERF_DEFAULTS, type SerfOptions } from './membership/serf/options.ts'
export type { AccrualDetectorStats } from './features/accrual/index.ts'
export type { Coordinate } from './membership/coordinates/coordinate.ts'
export type { RelayedMember } from './transport/router.ts'
export type { TransportKind, TransportState, TransportStates } from './core/ports.ts'
export type { Alertmanager } from './features/alertmanager/alertmanager.ts'
export type { AlertNotification, Silence, StateData } from './features/alertmanager/alertmanager-api.ts'
export type { MatcherOperator, SilenceMatcher } from './features/alertmanager/index.ts'
export type { Dialect, JoinResult, Logger, Member, MemberStatus, ProtocolStatus } from './node/api.ts'
export { type Storm, STORM_DEFAULTS, type StormOptions, type StormSource } from './transport/storm-api.ts'
export type { LeaveOptions, LeaveResult, UnconfirmedState } from './node/leave.ts'
export type { HearsayNode, NodeEvent, NodeEvents, NodeStats } from './plugins/plan-node.ts'
export type { NodeOptions, Transport } from './platform/options.ts'
export type { RemoveOptions, SendOptions, SendResult, UserEventDelivery } from './features/serf/serf-api.ts'
export { coalesce } from './platform/coalesce.ts'
export {
  COALESCE_DEFAULTS,
  type CoalescedEvent,
  type CoalescePeriods,
  type MemberChange,
  type MembersEvent,
  type Schedule,
} from './plugins/coalescer.ts'
export { createNode } from './platform/create-node.ts'
export { createKeyPair, issueCertificate } from './platform/identity.ts'
export { authorizeKeyChange, createRevocation, verifyProof } from './platform/operator.ts'
export type { EquivocationProof, Revocation } from './features/evidence/api.ts'
export type { CertificateRequest, KeyPair, StrictOptions } from './node/identity.ts'
export { type EtcdOptions, etcdStore } from './platform/etcd/index.ts'
export type { Diagnosis, SeedState } from './features/diagnostics/diagnosis.ts'
export type {
  HistoryEntry,
  HistoryEntryData,
  LastAck,
  MemberHistory,
  PhiCurve,
  ProbeFailure,
} from './features/diagnostics/history-api.ts'
export type { BoundedStreamOptions } from 'hearsay-common/io'
export type { EventStream, EventStreamOptions } from './node/event-stream.ts'
export type { Gauge, GaugeOptions } from './features/aggregate/gauge.ts'
export type { AggregationSettings } from './features/aggregate/gauges.ts'
export type { GroupBy } from './features/aggregate/group-by.ts'
export type { QueryAnswer, QueryOptions, QuerySummary } from './features/serf/query-api.ts'
export type { ReceivedQuery } from './features/serf/received-query.ts'
export type { RunningQuery } from './features/serf/running-query.ts'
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
export type { KeyInput } from './transport/keyring.ts'
export type { MessageTotals } from './transport/message-counts.ts'
export type { NodeKeys } from './features/keys/node-keys.ts'
export type { Finding } from './transport/ports.ts'
export {
  RemoteError,
  type RequestContext,
  type RequestHandler,
  type RequestOptions,
  type RpcStats,
} from './features/rpc/index.ts'
export type { JoinOptions } from './node/joiner.ts'
export type {
  FetchOptions,
  PayloadOffer,
  PayloadOfferHandler,
  PayloadProgress,
  PayloadStats,
  ShareOptions,
} from './features/payloads/payload-api.ts'
export type { SharedPayload } from './features/payloads/shared-payload.ts'
export type {
  BrokenLink,
  HealingProgress,
  HealingReport,
  LinkChange,
  PartitionEvent,
  PartitionSettings,
  PartitionView,
} from './features/partition/partition-api.ts'
export type { Partition } from './features/partition/partition.ts'
export type { PartitionPolicy } from './features/partition/protocol/options.ts'
export type {
  MemberScore,
  QuarantineCause,
  QuarantinedMember,
  ReportOutcome,
  Reputation,
  ReputationEvent,
  ReputationOptions,
  ReputationReport,
  ReputationStats,
} from './features/reputation/index.ts'
export type { TlsFiles } from 'hearsay-common/node'
export type { Topic } from './features/topics/topic.ts'
export type {
  BroadcastStats,
  OrderName,
  Delivery,
  PublishResult,
  PublishOptions,
  ReadyOptions,
  OverflowPolicy,
  TopicEvents,
  TopicGap,
  TopicMessage,
  TopicOptions,
  ConfirmOptions,
  ValidationStats,
} from './features/topics/topic-api.ts'
export type { Verdict } from './plugin-api/verdict.ts'
export type { MessageArrival, MessageTrace, TraceOptions } from './features/topics/tracing.ts'
export type { Codec, CodecName, CodecOption, StandardSchema } from './plugin-api/codec.ts'
export type { Handle } from './plugin-api/handle.ts'
export type { WaitOptions } from 'hearsay-common/io'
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
} from './features/store/backup-api.ts'
export type { ReplicatedStore } from './features/store/replicated-store.ts'
export type { StoreQuarantine } from './features/store/store-quarantine.ts'
export type { ClosableStorage } from './host/host.ts'
export type {
  ComparisonInfo,
  ConflictPolicy,
  DivergenceInfo,
  OpenStoreOptions,
  StoredChange,
  StoreDifference,
  StoredEntry,
  StoredWrite,
  StoredWriteOptions,
  StoreInfo,
  WatchOptions,
  WriteAckOptions,
} from './features/store/store-api.ts'
export type { StoreSession } from './features/store/store-session.ts'
export type {
  CrdtOptions,
  ReplicatedValue,
  ReplicatedValueEvents,
} from './features/crdt/replicated-value.ts'
export { BoundedCounter } from './features/crdt/protocol/types/bounded-counter.ts'
export type { Crdt, CrdtState, CrdtStateClass, ReplicaContext } from './features/crdt/protocol/types/crdt.ts'
export { DdSketch } from './features/crdt/protocol/types/dd-sketch.ts'
export { Flag } from './features/crdt/protocol/types/flag.ts'
export { type FrequentItem, TopK } from './features/crdt/protocol/types/top-k.ts'
export { GCounter } from './features/crdt/protocol/types/g-counter.ts'
export type { EscrowRejection, EscrowResult, RightsHolder } from './features/crdt/protocol/types/escrow.ts'
export { HyperLogLog } from './features/crdt/protocol/types/hyper-log-log.ts'
export { LwwMap } from './features/crdt/protocol/types/lww-map.ts'
export { LwwRegister } from './features/crdt/protocol/types/lww-register.ts'
export { MvRegister } from './features/crdt/protocol/types/mv-register.ts'
export { OrMap } from './features/crdt/protocol/types/or-map.ts'
export { OrSet } from './features/crdt/protocol/types/or-set.ts'
export { type PlainValue, PlainValueError } from './codec/plain-value.ts'
export { PnCounter } from './features/crdt/protocol/types/pn-counter.ts'
export { Stock } from './features/crdt/protocol/types/stock.ts'
export { type Causality, VersionVector } from './replication/clocks/version-vector.ts'
export { RETENTION_DEFAULTS, type RetentionOptions } from './features/topics/protocol/options.ts'
export type { Aggregate, Estimate } from './features/aggregate/protocol/aggregates.ts'
export type { CausalContext, Dot } from './replication/clocks/causal-context.ts'
export type { CausalType } from './features/crdt/protocol/types/causal-type.ts'
export type { FetchStats, KeyDifference, LastWrite } from './features/store/protocol/replica/comparison.ts'
export type { HybridClock } from './replication/clocks/hybrid-clock.ts'
export type { RecordStorage, StorageWrite } from './core/record-storage.ts'
export type { HybridTimestamp } from './replication/clocks/timestamp.ts'
export type { StoreOptions } from './features/store/protocol/replica/options.ts'
export type { WriteOptions } from './features/store/protocol/replica/entry.ts'
export * from './membership/detection/index.ts'
