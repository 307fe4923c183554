/** Cluster membership, failure detection, pub/sub, replicated state and service discovery for Node.js, without a broker. */
export { OptionError } from './base/option-error.ts'
export type { Overrides } from './base/overrides.ts'
export { PLAIN_SWIM, PROFILES, type ProfileName, type SwimOptions } from './protocols/membership/swim/options.ts'
export { SERF_DEFAULTS, type SerfOptions } from './protocols/membership/serf/options.ts'
export type { AccrualDetectorStats } from './plugins/accrual/index.ts'
export type { Coordinate } from './protocols/membership/coordinates/coordinate.ts'
export type { RelayedMember } from './transport/router.ts'
export type { TransportKind, TransportState, TransportStates } from './core/ports.ts'
export type { Alertmanager } from './plugins/alertmanager/alertmanager.ts'
export type { AlertNotification, Silence, StateData } from './plugins/alertmanager/alertmanager-api.ts'
export type { MatcherOperator, SilenceMatcher } from './codec/index.ts'
export type { Dialect, JoinResult, Logger, Member, MemberStatus, ProtocolStatus } from './node/api.ts'
export { type Storm, STORM_DEFAULTS, type StormOptions, type StormSource } from './transport/storm-api.ts'
export type { LeaveOptions, LeaveResult, UnconfirmedState } from './node/leave.ts'
export type { HearsayNode, NodeEvent, NodeEvents, NodeStats } from './plugins/plan-node.ts'
export type { NodeOptions, Transport } from './platform/options.ts'
export type { NodeWarning } from './base/errors.ts'
export type { RemoveOptions, SendOptions, SendResult, UserEventDelivery } from './plugins/serf/serf-api.ts'
export { coalesce } from './platform/coalesce.ts'
export {
  COALESCE_DEFAULTS,
  type CoalescedEvent,
  type CoalescePeriods,
  type MemberChange,
  type MembersEvent,
  type Schedule,
} from './plugins/serf/coalescer.ts'
export { createNode } from './platform/create-node.ts'
export { createKeyPair, issueCertificate } from './platform/identity.ts'
export { authorizeKeyChange, createRevocation, verifyProof } from './platform/operator.ts'
export type { EquivocationProof, Revocation } from './plugins/evidence/api.ts'
export type { CertificateRequest, KeyPair, StrictOptions } from './node/identity.ts'
export { type EtcdOptions, etcdStore } from './platform/etcd/index.ts'
export type { Diagnosis, SeedState } from './plugins/diagnostics/diagnosis.ts'
export type {
  HistoryEntry,
  HistoryEntryData,
  LastAck,
  MemberHistory,
  PhiCurve,
  ProbeFailure,
} from './plugins/diagnostics/history-api.ts'
export type { DurationStats, ExchangeStats } from './base/duration-histogram.ts'
export { HearsayError, type HearsayErrorCode } from './base/errors.ts'
export type { BoundedStreamOptions } from './node/bounded-stream.ts'
export type { EventStream, EventStreamOptions } from './node/event-stream.ts'
export type { Gauge, GaugeOptions } from './plugins/aggregate/gauge.ts'
export type { AggregationSettings } from './plugins/aggregate/gauges.ts'
export type { GroupBy } from './plugins/aggregate/group-by.ts'
export type { QueryAnswer, QueryOptions, QuerySummary } from './plugins/serf/query-api.ts'
export type { ReceivedQuery } from './plugins/serf/received-query.ts'
export type { RunningQuery } from './plugins/serf/running-query.ts'
export type {
  KeyChange,
  KeyChangeOptions,
  KeyOptions,
  KeyReport,
  ListKeysOptions,
  RetiringKeys,
  RotateOptions,
  RotationStep,
} from './plugins/keys/key-api.ts'
export type { KeyInput } from './transport/keyring.ts'
export type { MessageTotals } from './transport/message-counts.ts'
export type { NodeKeys } from './plugins/keys/node-keys.ts'
export type { Finding } from './transport/ports.ts'
export {
  RemoteError,
  type RequestContext,
  type RequestHandler,
  type RequestOptions,
  type RpcStats,
} from './plugins/rpc/index.ts'
export type { JoinOptions } from './node/joiner.ts'
export type {
  FetchOptions,
  PayloadOffer,
  PayloadOfferHandler,
  PayloadProgress,
  PayloadStats,
  ShareOptions,
} from './plugins/blobs/payload-api.ts'
export type { SharedPayload } from './plugins/blobs/shared-payload.ts'
export type {
  BrokenLink,
  HealingProgress,
  HealingReport,
  LinkChange,
  PartitionEvent,
  PartitionSettings,
  PartitionView,
} from './plugins/partition/partition-api.ts'
export type { Partition } from './plugins/partition/partition.ts'
export type { PartitionPolicy } from './protocols/guard/index.ts'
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
} from './plugins/reputation/index.ts'
export type { TlsFiles } from './platform/tls/credentials.ts'
export type { Topic } from './plugins/pubsub/topic.ts'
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
} from './plugins/pubsub/topic-api.ts'
export type { Verdict } from './plugins/shared/verdict.ts'
export type { MessageArrival, MessageTrace, TraceOptions } from './plugins/pubsub/tracing.ts'
export type { Codec, CodecName } from './plugins/shared/codec.ts'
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
} from './plugins/store/backup-api.ts'
export type { ReplicatedStore } from './plugins/store/replicated-store.ts'
export type { StoreQuarantine } from './plugins/store/store-quarantine.ts'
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
  StoreInput,
  WatchOptions,
  WriteAckOptions,
} from './plugins/store/store-api.ts'
export type { StoreSession } from './plugins/store/store-session.ts'
export type {
  CrdtOptions,
  ReplicatedValue,
  ReplicatedValueEvents,
  TakeOptions,
} from './plugins/crdt/replicated-value.ts'
export {
  BoundedCounter,
  type ReplicaContext,
  type Crdt,
  DdSketch,
  Flag,
  type FrequentItem,
  GCounter,
  type RightsHolder,
  HyperLogLog,
  LwwMap,
  LwwRegister,
  MvRegister,
  OrMap,
  OrSet,
  type PlainValue,
  PlainValueError,
  PnCounter,
  type EscrowRejection,
  type CrdtState,
  type CrdtStateClass,
  Stock,
  TopK,
  type EscrowResult,
} from './protocols/state/index.ts'
export { type Causality, VersionVector } from './protocols/state/index.ts'
export { RETENTION_DEFAULTS, type RetentionOptions } from './protocols/dissemination/index.ts'
export type {
  Aggregate,
  ByteReader,
  ByteWriter,
  CausalContext,
  CausalType,
  Dot,
  Estimate,
  FetchStats,
  HybridClock,
  KeyDifference,
  LastWrite,
  RecordStorage,
  HybridTimestamp,
  StorageWrite,
  StoreOptions,
  WriteOptions,
} from './protocols/state/index.ts'
export * from './protocols/detection/index.ts'
