/**
 * The raw protocol layers and the simulator, for `hearsay-lab`. **Unstable:** any release may change or remove them.
 */
export { coordinateCodec } from './codec/serf/coordinates.ts'
export { simWire } from './codec/sim-wire.ts'
export * from './core/index.ts'
export * from './sim/index.ts'
export { ArrivalWindow } from './membership/detection/phi/arrival-window.ts'
export { addAccrual } from './membership/detection/phi/evidence/add-accrual.ts'
export { ACCRUAL_DEFAULTS, accrualOptions, type AccrualOptions } from './membership/detection/phi/evidence/options.ts'
export { SuspicionForwarder } from './membership/detection/phi/evidence/suspicion-forwarder.ts'
export type {
  AccrualEvent,
  AccrualSuspectEvent,
  AccrualTrustEvent,
} from './membership/detection/phi/heartbeats/events.ts'
export { Heartbeats, type MemberSource, type PeerSource } from './membership/detection/phi/heartbeats/heartbeats.ts'
export { type Heartbeat, HEARTBEAT_TAGS } from './membership/detection/phi/heartbeats/messages.ts'
export {
  type AdaptiveLevel,
  heartbeatOptions,
  type HeartbeatOptions,
  type Level,
} from './membership/detection/phi/heartbeats/options.ts'
export { HEARTBEAT_PROTOCOL } from './membership/detection/phi/heartbeats/protocol.ts'
export { PayloadExchange, type TransferCounters } from './features/payloads/protocol/payload-exchange.ts'
export type { PayloadDoneEvent, PayloadsEvent, PayloadFoundEvent } from './features/payloads/protocol/events.ts'
export { PAYLOADS_TAGS, type PayloadsMessage } from './features/payloads/protocol/messages.ts'
export { transferOptions, type TransferOptions } from './features/payloads/protocol/options.ts'
export { PAYLOADS_PROTOCOL } from './features/payloads/protocol/protocol.ts'
export type { ResumedEvent } from './features/topics/protocol/flow-control/events.ts'
export { TopicFlowControl } from './features/topics/protocol/flow-control/flow-control.ts'
export { FLOW_TAGS, type Pause } from './features/topics/protocol/flow-control/messages.ts'
export { FLOW_PROTOCOL } from './features/topics/protocol/flow-control/protocol.ts'
export { MessageHistory } from 'hearsay-common'
export { PLUMTREE_TAGS, type PlumtreeMessage } from './replication/overlay/protocol/plumtree/messages.ts'
export {
  plumtreeOptions,
  type PlumtreeOptions,
} from './replication/overlay/protocol/plumtree/options.ts'
export { Plumtree, type PlumtreeCounters } from './replication/overlay/protocol/plumtree/plumtree.ts'
export { PLUMTREE_PROTOCOL } from './replication/overlay/protocol/plumtree/protocol.ts'
export type { TopicCounters, TopicNode } from './features/topics/protocol/context.ts'
export type { TopicEvent } from './features/topics/protocol/events.ts'
export { TOPIC_TAGS, type TopicProtocolMessage } from './features/topics/protocol/messages.ts'
export { RETENTION_DEFAULTS, type RetentionOptions, retentionOptions } from './features/topics/protocol/options.ts'
export { TOPIC_PROTOCOL } from './features/topics/protocol/protocol.ts'
export { Topics } from './features/topics/protocol/topics.ts'
export type { TracedArrival, TracedEvent } from './features/topics/protocol/tracing/events.ts'
export { TRACE_TAGS, type TraceMessage } from './features/topics/protocol/tracing/messages.ts'
export { TRACE_PROTOCOL } from './features/topics/protocol/tracing/protocol.ts'
export { Tracer } from './features/topics/protocol/tracing/tracer.ts'
export type {
  BrokenLink,
  HealedEvent,
  HealingEvent,
  HealingPhase,
  HealingReport,
  LinkBrokenEvent,
  PartitionEvent,
  PartitionGuardEvent,
  PartitionView,
  PhaseProgress,
  QuorumStatus,
} from './features/partition/protocol/events.ts'
export { PARTITION_TAGS, type PartitionMessage } from './features/partition/protocol/messages.ts'
export {
  PARTITION_DEFAULTS,
  partitionOptions,
  type PartitionOptions,
  type PartitionPolicy,
  type PartitionSetup,
} from './features/partition/protocol/options.ts'
export { REPUTATION_DEFAULTS } from './features/reputation/protocol/options.ts'
export { PartitionGuard } from './features/partition/protocol/partition-guard.ts'
export { PARTITION_PROTOCOL } from './features/partition/protocol/protocol.ts'
export { AlertmanagerState } from './features/alertmanager/protocol/alertmanager-state.ts'
export type { PartFormat } from './features/alertmanager/protocol/state-entry.ts'
export { DIMENSIONS, distance, origin } from './membership/coordinates/coordinate.ts'
export { Coordinates } from './membership/coordinates/coordinates.ts'
export { Vivaldi } from './membership/coordinates/vivaldi.ts'
export type {
  LeaveDoneEvent,
  QueryAnswerEvent,
  QueryEndEvent,
  QueryEvent,
  SerfEvent,
  SerfMember,
  SerfMemberEvent,
  SerfStatus,
  SerfUserEvent,
} from './membership/serf/events.ts'
export { type QueryMessage, SERF_TAGS, type SerfMessage, type UserEvent } from './membership/serf/messages.ts'
export { SERF_DEFAULTS, type SerfOptions } from './membership/serf/options.ts'
export { Serf } from './membership/serf/serf.ts'
export { TIMER } from './membership/swim/context.ts'
export type {
  AccusedEvent,
  DetectionEvent,
  ProbeFailedEvent,
  SuspicionEvent,
  VerdictEvent,
} from './membership/swim/detection-events.ts'
export {
  dynamicSuspicionMs,
  pushPullIntervalMs,
  retransmitLimit,
  suspicionTimeoutMs,
} from './membership/swim/formulas.ts'
export { MemberBase } from './membership/swim/member-base.ts'
export {
  type Alive,
  type Dead,
  type Suspect,
  SWIM_TAGS,
  type SwimMessage,
  type Versions,
} from './membership/swim/messages.ts'
export { PLAIN_SWIM, type ProfileName, PROFILES, swimOptions, type SwimOptions } from './membership/swim/options.ts'
export { SharedMemberTable } from './membership/swim/shared-member-table.ts'
export { Swim } from './membership/swim/swim.ts'
export { BARE_VERSIONS, SERF_VERSIONS } from './membership/swim/versions.ts'
export type { Contacts } from './replication/overlay/protocol/contacts.ts'
export { HyParView, type HyParViewViews } from './replication/overlay/protocol/hyparview/hyparview.ts'
export { HYPARVIEW_TAGS, type HyParViewMessage } from './replication/overlay/protocol/hyparview/messages.ts'
export {
  hyParViewOptions,
  type HyParViewOptions,
} from './replication/overlay/protocol/hyparview/options.ts'
export { HYPARVIEW_PROTOCOL } from './replication/overlay/protocol/hyparview/protocol.ts'
export { Participants, type ParticipantsOptions } from './replication/overlay/protocol/participants.ts'
export { RENDEZVOUS_TAGS, type RendezvousMessage } from './replication/rendezvous/protocol/messages.ts'
export {
  rendezvousOptions,
  type RendezvousOptions,
} from './replication/rendezvous/protocol/options.ts'
export { RENDEZVOUS_PROTOCOL } from './replication/rendezvous/protocol/protocol.ts'
export { Rendezvous } from './replication/rendezvous/protocol/rendezvous.ts'
export { UniformSampler } from './replication/overlay/protocol/uniform-sampler.ts'
export { View } from './replication/overlay/protocol/view.ts'
export type { AggregatedEvent } from './features/aggregate/protocol/aggregates.ts'
export { Aggregation, type QuantitySource } from './features/aggregate/protocol/aggregation.ts'
export { AGGREGATION_TAGS, type AggregationMessage } from './features/aggregate/protocol/messages.ts'
export {
  aggregationOptions,
  type AggregationOptions,
} from './features/aggregate/protocol/options.ts'
export { AGGREGATION_PROTOCOL } from './features/aggregate/protocol/protocol.ts'
export { HybridClock } from './replication/clocks/hybrid-clock.ts'
export type {
  StoreClockSkewEvent,
  StoreEvent,
  StoreQuarantinedEvent,
  StoreRejectedEvent,
} from './features/store/protocol/replica/events.ts'
export { STORE_TAGS, type StoreMessage } from './features/store/protocol/replica/messages.ts'
export { STORE_DEFAULTS, storeOptions, type StoreOptions } from './features/store/protocol/replica/options.ts'
export { MemoryStorage } from './features/store/protocol/replica/storage.ts'
export { StoreReplica, type StoreReplicaSetup } from './features/store/protocol/replica/store-replica.ts'
export type {
  StoreIncompleteEvent,
  StoreMultiplexerEvent,
  StoreSettingsEvent,
} from './features/store/protocol/events.ts'
export { type StoreMultiplexerMessage, STORES_TAGS } from './features/store/protocol/messages.ts'
export { STORE_PROTOCOL } from './features/store/protocol/protocol.ts'
export type { StoreMultiplexerPorts } from './features/store/protocol/multiplexed-store.ts'
export { StoreMultiplexer } from './features/store/protocol/store-multiplexer.ts'
export { CrdtReplicator } from './features/crdt/protocol/crdt-replicator.ts'
export type { CrdtReplicatorPorts } from './features/crdt/protocol/ports.ts'
export type { CrdtReplicatorEvent } from './features/crdt/protocol/events.ts'
export { type CrdtReplicatorMessage, CRDT_TAGS } from './features/crdt/protocol/messages.ts'
export { CRDT_PROTOCOL } from './features/crdt/protocol/protocol.ts'

// Sharding
export { RING_PROTOCOL } from './features/ring/protocol/protocol.ts'
