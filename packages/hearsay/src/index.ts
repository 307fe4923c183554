/** Cluster membership, failure detection, pub/sub, replicated state and service discovery for Node.js, without a broker. */

// The node
export type { Overrides } from 'hearsay-common'
export type { WaitOptions } from 'hearsay-common/io'
export type { Diagnosis } from './features/diagnostics/diagnosis.ts'
export type { NodeKeys } from './features/keys/node-keys.ts'
export type { Coordinate } from './membership/coordinates/coordinate.ts'
export { PLAIN_SWIM, type ProfileName, PROFILES, type SwimOptions } from './membership/swim/options.ts'
export type { JoinResult, Logger, Member, MemberStatus } from './node/api.ts'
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
export type { Codec, CodecOption, StandardSchema } from './plugin-api/codec.ts'
export type { Handle } from './plugin-api/handle.ts'
export type { CoalescedEvent } from './plugins/coalescer.ts'
export type { HearsayNode, NodeEvent, NodeEvents, NodeStats } from './plugins/plan-node.ts'
export type { Finding } from './transport/ports.ts'
export type { Storm } from './transport/storm-api.ts'

// Tracing
export type { TraceContext } from './core/trace-context.ts'
export type { Operations } from './plugin-api/operations.ts'

// Errors and warnings
export { HearsayError, type HearsayErrorCode, type NodeWarning } from 'hearsay-common'
export { PlainValueError } from './codec/plain-value.ts'
export { RemoteError } from './features/rpc/api.ts'

// Topics
export type {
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
export type { MessageTrace, TraceOptions } from './features/topics/tracing.ts'
export type { Verdict } from './plugin-api/verdict.ts'

// Requests, queries and user events
export type { RequestContext, RequestHandler, RequestOptions } from './features/rpc/api.ts'
export type { QueryAnswer, QueryOptions, QuerySummary } from './features/serf/query-api.ts'
export type { ReceivedQuery } from './features/serf/received-query.ts'
export type { RunningQuery } from './features/serf/running-query.ts'
export type { RemoveOptions, SendResult, UserEventDelivery } from './features/serf/serf-api.ts'

// Stores
export type { RecordStorage, StorageWrite } from './core/record-storage.ts'
export type { ReplicatedStore } from './features/store/replicated-store.ts'
export type {
  ConflictPolicy,
  OpenStoreOptions,
  StoredChange,
  StoredEntry,
  StoredWrite,
  StoredWriteOptions,
  StoreInfo,
  WriteAckOptions,
} from './features/store/store-api.ts'
export type { StoreSession } from './features/store/store-session.ts'
export { type EtcdOptions, etcdStore } from './platform/etcd/index.ts'
export type { StoreOptions } from './features/store/protocol/replica/options.ts'

// CRDTs
export type { ByteReader, ByteWriter } from 'hearsay-common'
export type { PlainValue } from './codec/plain-value.ts'
export { BoundedCounter } from './features/crdt/protocol/types/bounded-counter.ts'
export type { Crdt, CrdtState, CrdtStateClass, ReplicaContext } from './features/crdt/protocol/types/crdt.ts'
export { DdSketch } from './features/crdt/protocol/types/dd-sketch.ts'
export type { EscrowResult } from './features/crdt/protocol/types/escrow.ts'
export { Flag } from './features/crdt/protocol/types/flag.ts'
export { GCounter } from './features/crdt/protocol/types/g-counter.ts'
export { HyperLogLog } from './features/crdt/protocol/types/hyper-log-log.ts'
export { LwwMap } from './features/crdt/protocol/types/lww-map.ts'
export { LwwRegister } from './features/crdt/protocol/types/lww-register.ts'
export { MvRegister } from './features/crdt/protocol/types/mv-register.ts'
export { OrMap } from './features/crdt/protocol/types/or-map.ts'
export { OrSet } from './features/crdt/protocol/types/or-set.ts'
export { PnCounter } from './features/crdt/protocol/types/pn-counter.ts'
export { Stock } from './features/crdt/protocol/types/stock.ts'
export { TopK } from './features/crdt/protocol/types/top-k.ts'
export type { CrdtOptions, ReplicatedValue } from './features/crdt/replicated-value.ts'
export { VersionVector } from './replication/clocks/version-vector.ts'

// Large payloads
export type { FetchOptions, PayloadOffer, ShareOptions } from './features/payloads/payload-api.ts'
export type { SharedPayload } from './features/payloads/shared-payload.ts'

// Aggregates
export type { Gauge, GaugeOptions } from './features/aggregate/gauge.ts'
export type { Aggregate } from './features/aggregate/protocol/aggregates.ts'

// Partitions
export type {
  LinkChange,
  PartitionEvent,
  PartitionSettings,
  PartitionView,
} from './features/partition/partition-api.ts'
export type { Partition } from './features/partition/partition.ts'

// Strict mode
export type { EquivocationProof, Revocation } from './features/evidence/api.ts'
export type { KeyPair, StrictOptions } from './node/identity.ts'
export { createKeyPair, issueCertificate } from './platform/identity.ts'
export { authorizeKeyChange, createRevocation, verifyProof } from './platform/operator.ts'

// Failure detectors, for use without a node
export { AdaptiveThreshold } from './membership/detection/adaptive-threshold/adaptive-threshold.ts'
export type { AccrualDetector } from './membership/detection/phi/accrual-detector.ts'
export { AkkaPhiAccrual } from './membership/detection/phi/akka-phi-accrual.ts'
export { CassandraPhiAccrual } from './membership/detection/phi/cassandra-phi-accrual.ts'
export { PhiAccrual } from './membership/detection/phi/phi-accrual.ts'
