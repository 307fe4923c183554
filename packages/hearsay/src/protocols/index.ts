// `hearsay/protocols`: the protocol layers as pure state machines, for use with `hearsay/sim` or your own runtime.
// This API is lower-level than `createNode`, and may change in a minor release.
export * from '../core/index.ts'
export { withFeatures } from '../core/features.ts'
export {
  ANNOUNCE_TAGS,
  BATCH_TAGS,
  CYCLON_TAGS,
  EAGER_PUSH_TAGS,
  HYPARVIEW_TAGS,
  PLUMTREE_TAGS,
  PUBSUB_TAGS,
  RELAY_TAGS,
  REPAIR_TAGS,
  RUMOR_TAGS,
  STAR_TAGS,
} from '../core/tags.ts'
export { WrappedEnv } from '../core/wrapped-env.ts'
export { ArrivalWindow } from './detection/phi/arrival-window.ts'
export { addAccrual } from './detection/phi/evidence/add-accrual.ts'
export { accrualOptions } from './detection/phi/evidence/options.ts'
export { EagerPush } from './dissemination/eager-push/eager-push.ts'
export type { EagerPushOptions } from './dissemination/eager-push/options.ts'
export type { PlumtreeMessage } from './dissemination/plumtree/messages.ts'
export type { PlumtreeOptions } from './dissemination/plumtree/options.ts'
export { Plumtree, type PlumtreeCounters } from './dissemination/plumtree/plumtree.ts'
export { GossipSub, type GossipSubConfig } from './dissemination/pubsub/gossip-sub.ts'
export { unsignedPolicy } from './dissemination/pubsub/message-policies.ts'
export type { Rpc } from './dissemination/pubsub/messages.ts'
export { GOSSIPSUB_DEFAULTS, type GossipSubOptions, gossipSubOptions } from './dissemination/pubsub/options.ts'
export { peerScoreOptions, topicScoreOptions } from './dissemination/pubsub/score-options.ts'
export { subnets } from './dissemination/pubsub/subnets.ts'
export { AnnounceRelay } from './dissemination/relay/announce/announce-relay.ts'
export type { AnnounceMessage } from './dissemination/relay/announce/messages.ts'
export type { AnnounceOptions } from './dissemination/relay/announce/options.ts'
export { type BatchCounters, BatchRelay } from './dissemination/relay/batch/batch-relay.ts'
export type { BatchMessage } from './dissemination/relay/batch/messages.ts'
export type { BatchOptions } from './dissemination/relay/batch/options.ts'
export type { StemOptions } from './dissemination/relay/stem/options.ts'
export { StemRelay } from './dissemination/relay/stem/stem-relay.ts'
export type { PublicationEvent, RepairEvent } from './dissemination/repair/events.ts'
export type { RepairMessage } from './dissemination/repair/messages.ts'
export { BroadcastRepair } from './dissemination/repair/repair.ts'
export type { RumorFeedback, RumorMessage } from './dissemination/rumor/messages.ts'
export type { RumorMode, RumorOptions } from './dissemination/rumor/options.ts'
export { Rumor } from './dissemination/rumor/rumor.ts'
export { PARTITION_DEFAULTS } from './guard/partition/options.ts'
export { DIMENSIONS, distance, origin } from './membership/coordinates/coordinate.ts'
export { Coordinates } from './membership/coordinates/coordinates.ts'
export { Vivaldi } from './membership/coordinates/vivaldi.ts'
export { EndpointGossip } from './membership/endpoint-state/endpoint-gossip.ts'
export type { EndpointEvent } from './membership/endpoint-state/events.ts'
export type { EndpointGossipOptions } from './membership/endpoint-state/options.ts'
export type { SerfEvent, SerfMember } from './membership/serf/events.ts'
export { type NodeStack, type SecondDetector, nodeName, nodeStack } from './membership/serf/node-stack.ts'
export type { SeedJoinOptions } from './membership/serf/seed-joiner.ts'
export { TIMER } from './membership/swim/context.ts'
export {
  dynamicSuspicionMs,
  pushPullIntervalMs,
  retransmitLimit,
  suspicionTimeoutMs,
} from './membership/swim/formulas.ts'
export { MemberBase } from './membership/swim/member-base.ts'
export type { Alive, Dead, Suspect, SwimMessage, Versions } from './membership/swim/messages.ts'
export { swimOptions } from './membership/swim/options.ts'
export { SharedMemberTable } from './membership/swim/shared-member-table.ts'
export { Swim } from './membership/swim/swim.ts'
export { BARE_VERSIONS, SERF_VERSIONS } from './membership/swim/versions.ts'
export { Cyclon } from './sampling/cyclon/cyclon.ts'
export type { AgedPeer } from './sampling/cyclon/messages.ts'
export type { CyclonOptions } from './sampling/cyclon/options.ts'
export { HyParView, type HyParViewViews } from './sampling/hyparview/hyparview.ts'
export type { HyParViewOptions } from './sampling/hyparview/options.ts'
export type { StarMessage } from './sampling/star/messages.ts'
export { Star } from './sampling/star/star.ts'
export { UniformSampler } from './sampling/uniform/uniform-sampler.ts'
export { WeightedSampler } from './sampling/weighted/weighted-sampler.ts'
export { Aggregation } from './state/aggregate/aggregation.ts'
export type { AggregationOptions } from './state/aggregate/options.ts'
export { ID_BYTES } from './state/reconcile/items/item.ts'
export { CHILDREN, ROOT, type TreeNode, childBounds, childOf } from './state/reconcile/merkle/tree-node.ts'
export { CodedSymbols } from './state/reconcile/rateless/coded-symbols.ts'
export { DifferenceDecoder } from './state/reconcile/rateless/difference-decoder.ts'
export type { KeyChangedEvent } from './state/reconcile/scuttlebutt/events.ts'
export type { DeltaGroup, DigestEntry, ScuttlebuttMessage, Update } from './state/reconcile/scuttlebutt/messages.ts'
export type { ScuttlebuttOptions } from './state/reconcile/scuttlebutt/options.ts'
export { Scuttlebutt } from './state/reconcile/scuttlebutt/scuttlebutt.ts'
export { storeOptions } from './state/store/options.ts'
export { MemoryStorage } from './state/store/storage.ts'
export { StoreReplica } from './state/store/store-replica.ts'
