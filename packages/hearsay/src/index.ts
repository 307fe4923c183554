/** Cluster membership, failure detection, pub/sub and replicated state for Node.js, without a broker. */
export { OptionError } from './base/option-error.ts'
export { PLAIN_SWIM, PROFILES, type ProfileName, type SwimOptions } from './protocols/membership/swim/options.ts'
export { SERF_DEFAULTS, type SerfOptions } from './protocols/membership/serf/options.ts'
export type { Coordinate } from './protocols/membership/coordinates/coordinate.ts'
export type { TransportKind, TransportState, TransportStates } from './core/ports.ts'
export type { Alertmanager } from './node/alertmanager/alertmanager.ts'
export type { AlertNotification, Silence, StateData } from './node/alertmanager/alertmanager-api.ts'
export type { MatcherOperator, SilenceMatcher } from './codec/index.ts'
export type {
  Dialect,
  JoinResult,
  Logger,
  Member,
  MemberStatus,
  NodeEvent,
  NodeEvents,
  NodeOptions,
  NodeStats,
  NodeWarning,
  SendResult,
  Transport,
  UserEventDelivery,
} from './node/api.ts'
export { coalesce } from './node/coalesce.ts'
export {
  COALESCE_DEFAULTS,
  type CoalescedEvent,
  type CoalescePeriods,
  type MemberChange,
  type MembersEvent,
  type Schedule,
} from './node/coalescer.ts'
export { createNode } from './node/create-node.ts'
export type { Diagnosis, SeedState } from './node/diagnosis/diagnosis.ts'
export type {
  HistoryEntry,
  HistoryEntryData,
  LastAck,
  MemberHistory,
  PhiCurve,
  ProbeFailure,
} from './node/diagnosis/history-api.ts'
export type { DurationStats, ExchangeStats } from './node/duration-histogram.ts'
export { HearsayError, type HearsayErrorCode } from './node/errors.ts'
export type { BoundedStreamOptions } from './node/bounded-stream.ts'
export type { EventStream, EventStreamOptions } from './node/event-stream.ts'
export type { Gauge, GaugeOptions } from './node/gauge.ts'
export type { HearsayNode } from './node/hearsay-node.ts'
export type { QueryAnswer, QueryOptions, QuerySummary } from './node/queries/query-api.ts'
export type { ReceivedQuery } from './node/queries/received-query.ts'
export type { RunningQuery } from './node/queries/running-query.ts'
export type {
  KeyOptions,
  KeyReport,
  ListKeysOptions,
  RetiringKeys,
  RotateOptions,
  RotationStep,
} from './node/keys/key-api.ts'
export type { KeyInput } from './node/keyring.ts'
export type { MessageTotals } from './node/message-counts.ts'
export type { NodeKeys } from './node/keys/node-keys.ts'
export type { RemoveOptions } from './node/remove-member.ts'
export type { SendOptions } from './node/send-options.ts'
export type { JoinOptions } from './node/joiner.ts'
export type { FetchOptions, PayloadProgress, PayloadStats, ShareOptions } from './node/payloads/payload-api.ts'
export type { SharedPayload } from './node/payloads/shared-payload.ts'
export type {
  BrokenLink,
  HealingProgress,
  HealingReport,
  PartitionNodeEvent,
  PartitionSettings,
  PartitionView,
} from './node/partition-api.ts'
export type { Partition } from './node/partition.ts'
export type { PartitionPolicy } from './protocols/guard/index.ts'
export type { TlsFiles } from './node/tls/credentials.ts'
export type { Topic } from './node/topic.ts'
export type {
  BroadcastStats,
  Delivery,
  PublishResult,
  PublishOptions,
  ReadyOptions,
  OverflowPolicy,
  TopicEvents,
  TopicGap,
  TopicMessage,
  TopicOptions,
} from './node/topic-api.ts'
export type { MessageArrival, MessageTrace, TraceOptions } from './node/tracing.ts'
export type { ReplicatedStore, WatchOptions } from './node/stores/replicated-store.ts'
export type {
  ClosableStorage,
  ComparisonInfo,
  DivergenceInfo,
  OpenStoreOptions,
  StoredChange,
  StoreDifference,
  StoredEntry,
  StoredWrite,
  StoredWriteOptions,
  StoreInfo,
  WriteAckOptions,
} from './node/stores/store-api.ts'
export type { StoreSession } from './node/stores/store-session.ts'
export type { CrdtOptions, ReplicatedValue, ReplicatedValueEvents } from './node/values/replicated-value.ts'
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
export { type OrderName, REPAIR_DEFAULTS, type RepairOptions } from './protocols/dissemination/index.ts'
export type {
  Aggregate,
  ByteReader,
  ByteWriter,
  CausalContext,
  CausalType,
  ConflictPolicy,
  Dot,
  Estimate,
  FetchStats,
  HybridClock,
  KeyDifference,
  LastWrite,
  MergeValues,
  RecordStorage,
  HybridTimestamp,
  StorageWrite,
  StoreOptions,
  WriteOptions,
} from './protocols/state/index.ts'
export * from './protocols/detection/index.ts'
