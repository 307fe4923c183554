/** Cluster membership, failure detection, pub/sub, replicated state and service discovery for Node.js, without a broker. */

// The node
export type { Overrides } from 'hearsay-common'
export type { BoundedStream, WaitOptions } from 'hearsay-common/io'
export type { Coordinate } from './membership/coordinates/coordinate.ts'
export { type ProfileName, PROFILES, type SwimOptions } from './membership/swim/options.ts'
export type {
  BaseNodeEvent,
  BaseNodeStats,
  JoinResult,
  Logger,
  Member,
  MemberStatus,
  ProtocolStatus,
} from './node/api.ts'
export type { EventStream } from './node/event-stream.ts'
export type { JoinOptions } from './node/joiner.ts'
export type { LeaveOptions, LeaveResult, UnconfirmedState } from './node/leave.ts'
export type { Plugin } from './node/plugin.ts'
export { coalesce } from './platform/coalesce.ts'
export { createNode } from './platform/create-node.ts'
export { optionsFromEnv } from './platform/lifecycle/options-from-env.ts'
export { handlePrimaryShutdown } from './platform/lifecycle/primary.ts'
export { createProbes, type ProbeOptions, type Probes } from './platform/lifecycle/probes.ts'
export { sharedNode } from './platform/lifecycle/shared-node.ts'
export { handleShutdown, type ShutdownOptions } from './platform/lifecycle/shutdown.ts'
export type { NodeOptions } from './platform/options.ts'
export type { MissingPlugin } from './assembly/missing-plugins.ts'
export type { Codec, CodecName, CodecOption } from './plugin-api/codec.ts'
export type { Handle } from './plugin-api/handle.ts'
export type { CoalescedEvent } from './assembly/coalescer.ts'
export type { HearsayNode, NodeEvent, NodeStats } from './assembly/plan-node.ts'
export type { Storm } from './transport/storm-api.ts'

// Encryption
export type { KeyReport } from './features/keys/key-api.ts'
export type { NodeKeys } from './features/keys/node-keys.ts'

// Diagnostics and statistics
export type { Diagnosis } from './features/diagnostics/diagnosis.ts'
export type { Finding } from './transport/ports.ts'

// Tracing
export type { Operations } from './plugin-api/operations.ts'

// Errors and warnings
export { HearsayError, type HearsayErrorCode, type NodeWarning } from 'hearsay-common'
export type { Codes } from 'hearsay-common'
export { PlainValueError } from './codec/plain-value.ts'
export { RemoteError } from './features/rpc/api.ts'

// Topics
export type {
  PublishOptions,
  PublishResult,
  TopicGap,
  TopicMessage,
  TopicOptions,
} from './features/topics/topic-api.ts'
export type { Topic } from './features/topics/topic.ts'
export type { MessageTrace } from './features/topics/tracing.ts'
export type { Verdict } from './plugin-api/verdict.ts'

// Requests, queries and user events
export type { RequestHandler, RequestOptions } from './features/rpc/api.ts'
export type { QueryAnswer, QueryOptions, QuerySummary } from './features/serf/query-api.ts'
export type { ReceivedQuery } from './features/serf/received-query.ts'
export type { RunningQuery } from './features/serf/running-query.ts'
export type { SendResult, UserEventDelivery } from './features/serf/serf-api.ts'

// Stores
export type { RecordStorage, StorageWrite } from './core/record-storage.ts'
export type { BackupOptions, BackupResult, RestoreOptions, RestoreResult } from './features/backup/index.ts'
export type { ReplicatedStore } from './features/store/replicated-store.ts'
export type {
  OpenStoreOptions,
  StoredChange,
  StoredEntry,
  StoreDifference,
  StoredWrite,
  StoredWriteOptions,
  StoreInfo,
  StoreWatchOptions,
} from './features/store/store-api.ts'
export type { StoreSession } from './features/store/store-session.ts'
export { type EtcdOptions, etcdStore } from './platform/etcd/index.ts'
export type { StoreOptions } from './features/store/protocol/replica/options.ts'
export type { StoreQuarantine } from './features/store/store-quarantine.ts'

// CRDTs
export type { ByteReader, ByteWriter } from 'hearsay-common'
export type { PlainValue } from './codec/plain-value.ts'
export { BoundedCounter } from './features/crdt/protocol/types/bounded-counter.ts'
export type { Crdt, CrdtState } from './features/crdt/protocol/types/crdt.ts'
export type { EscrowResult } from './features/crdt/protocol/types/escrow.ts'
export { Flag } from './features/crdt/protocol/types/flag.ts'
export { GCounter } from './features/crdt/protocol/types/g-counter.ts'
export { LwwMap } from './features/crdt/protocol/types/lww-map.ts'
export { LwwRegister } from './features/crdt/protocol/types/lww-register.ts'
export { MvRegister } from './features/crdt/protocol/types/mv-register.ts'
export { OrMap } from './features/crdt/protocol/types/or-map.ts'
export { OrSet } from './features/crdt/protocol/types/or-set.ts'
export { PnCounter } from './features/crdt/protocol/types/pn-counter.ts'
export { Stock } from './features/crdt/protocol/types/stock.ts'
export type { CrdtOptions, ReplicatedValue } from './features/crdt/replicated-value.ts'
export { VersionVector } from './replication/clocks/version-vector.ts'

// Large payloads
export type { FetchOptions, PayloadOffer, ShareOptions } from './features/payloads/payload-api.ts'
export type { SharedPayload } from './features/payloads/shared-payload.ts'

// Aggregates
export type { Gauge, GaugeOptions } from './features/aggregate/gauge.ts'
export type { GroupBy } from './features/aggregate/group-by.ts'
export type { Aggregate, Estimate } from './features/aggregate/protocol/aggregates.ts'

// Partitions
export type { PartitionEvent, PartitionView } from './features/partition/partition-api.ts'
export type { Partition } from './features/partition/partition.ts'

// Witness records
export type { WitnessRecord, WitnessRecordOptions } from './host/witness-record.ts'
export { type PostgresPool, postgresRecord, type PostgresRecordOptions } from './platform/witness/postgres-record.ts'

// Strict mode
export type { EquivocationProof, Revocation } from './features/evidence/api.ts'
export type { KeyPair, StrictOptions } from './node/identity.ts'
export { createKeyPair, issueCertificate } from './platform/identity.ts'
export { authorizeKeyChange, createRevocation, verifyProof } from './platform/operator.ts'

// Failure detectors, which also work without a node
export {
  AdaptiveThreshold,
  type AdaptiveThresholdOptions,
} from './membership/detection/adaptive-threshold/adaptive-threshold.ts'
export type { AccrualDetector } from './membership/detection/phi/accrual-detector.ts'
export { AkkaPhiAccrual, type AkkaPhiOptions } from './membership/detection/phi/akka-phi-accrual.ts'
export { CassandraPhiAccrual, type CassandraPhiOptions } from './membership/detection/phi/cassandra-phi-accrual.ts'
export { PhiAccrual, type PhiAccrualOptions } from './membership/detection/phi/phi-accrual.ts'
