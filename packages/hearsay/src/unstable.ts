/**
 * The raw protocol layers and the simulator, for `hearsay-lab`. **Unstable:** any release may change or remove them.
 */
export { Bitset, Permutation, randomInt } from 'hearsay-common'
export * from './sim/index.ts'
export { coordinateCodec } from './codec/serf/coordinates.ts'
export { simWire } from './codec/sim-wire.ts'
export type { ConnectionEvent } from './core/event.ts'
export { PACKET, type Packet, packet } from './core/message.ts'
export { packetChannel } from './core/packet-channel.ts'
export type { Membership } from './core/ports.ts'
export { envelope, type Envelope, isEnvelope } from './core/protocol.ts'
export { RecordingEnv } from './core/recording-env.ts'
export { Stack } from './core/stack.ts'
export { Aggregation } from './features/aggregate/protocol/aggregation.ts'
export type { AggregationOptions } from './features/aggregate/protocol/options.ts'
export { AGGREGATION_PROTOCOL } from './features/aggregate/protocol/protocol.ts'
export { PnCounter } from './features/crdt/protocol/types/pn-counter.ts'
export { Stock } from './features/crdt/protocol/types/stock.ts'
export type { QuarantinedMember } from './features/reputation/api.ts'
export { STORE_PROTOCOL } from './features/store/protocol/protocol.ts'
export { STORE_DEFAULTS, type StoreOptions } from './features/store/protocol/replica/options.ts'
export { MemoryStorage } from './features/store/protocol/replica/storage.ts'
export { StoreReplica } from './features/store/protocol/replica/store-replica.ts'
export { MAX_PAYLOAD_BYTES } from './features/topics/protocol/messages.ts'
export { DIMENSIONS, distance, origin } from './membership/coordinates/coordinate.ts'
export { Coordinates } from './membership/coordinates/coordinates.ts'
export { Vivaldi } from './membership/coordinates/vivaldi.ts'
export { ArrivalWindow } from './membership/detection/phi/arrival-window.ts'
export { type AccrualOptions, accrualOptions } from './membership/detection/phi/evidence/options.ts'
export { Heartbeats } from './membership/detection/phi/heartbeats/heartbeats.ts'
export type { SerfEvent, SerfMember } from './membership/serf/events.ts'
export { SERF_TAGS } from './membership/serf/messages.ts'
export { SERF_DEFAULTS } from './membership/serf/options.ts'
export { Serf } from './membership/serf/serf.ts'
export { TIMER } from './membership/swim/context.ts'
export {
  dynamicSuspicionMs,
  pushPullIntervalMs,
  retransmitLimit,
  suspicionTimeoutMs,
} from './membership/swim/formulas.ts'
export {
  type Alive,
  type Dead,
  type Suspect,
  SWIM_TAGS,
  type SwimMessage,
  type Versions,
} from './membership/swim/messages.ts'
export { PLAIN_SWIM, swimOptions } from './membership/swim/options.ts'
export { Swim } from './membership/swim/swim.ts'
export { BARE_VERSIONS, SERF_VERSIONS } from './membership/swim/versions.ts'
export type { Contacts } from './replication/overlay/protocol/contacts.ts'
export { HyParView, type HyParViewViews } from './replication/overlay/protocol/hyparview/hyparview.ts'
export type { HyParViewOptions } from './replication/overlay/protocol/hyparview/options.ts'
export { HYPARVIEW_PROTOCOL } from './replication/overlay/protocol/hyparview/protocol.ts'
export { PLUMTREE_TAGS, type PlumtreeMessage } from './replication/overlay/protocol/plumtree/messages.ts'
export type { PlumtreeOptions } from './replication/overlay/protocol/plumtree/options.ts'
export { Plumtree, type PlumtreeCounters } from './replication/overlay/protocol/plumtree/plumtree.ts'
export { PLUMTREE_PROTOCOL } from './replication/overlay/protocol/plumtree/protocol.ts'
export { View } from './replication/overlay/protocol/view.ts'
export type { SuspicionSink } from './core/ports.ts'
export { AccrualLevel, type ProbeMeasurements } from './membership/detection/phi/evidence/accrual-level.ts'
export { heartbeatSettings } from './membership/detection/phi/evidence/options.ts'
export { SuspicionForwarder } from './membership/detection/phi/evidence/suspicion-forwarder.ts'
export type { MemberSource } from './membership/detection/phi/heartbeats/heartbeats.ts'
export { HEARTBEAT_PROTOCOL } from './membership/detection/phi/heartbeats/protocol.ts'
export { type Members, NO_ROW, type Row } from './membership/swim/members.ts'
export type { MemberState } from './membership/swim/messages.ts'
export { changedViews } from './membership/swim/shared-views.ts'
export { Suspicion } from './membership/swim/suspicion.ts'
export type { Channel } from './core/env.ts'
export type { LagEvent } from './core/event.ts'
export type { MemberView } from './core/ports.ts'
export type { Signatures, Statement } from './core/signatures.ts'
export type { FederatedQuery } from './features/federation/api.ts'
