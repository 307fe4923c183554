export { Bulk } from './bulk/bulk.ts'
export type { BulkEvent, BulkFoundEvent } from './bulk/events.ts'
export {
  CHUNK_BYTES,
  HASH_BYTES,
  payloadId,
  createManifest,
  MAX_BYTES,
} from './bulk/manifest.ts'
export type { BulkMessage } from './bulk/messages.ts'
export type { PartSource, PartStore } from './bulk/part-store.ts'
export { EagerPush } from './eager-push/eager-push.ts'
export type { EagerGossip } from './eager-push/messages.ts'
export { EAGER_PUSH_DEFAULTS, type EagerPushOptions, eagerPushOptions } from './eager-push/options.ts'
export type { ResumedEvent } from './flow-control/events.ts'
export { TopicFlowControl } from './flow-control/flow-control.ts'
export type { Pause } from './flow-control/messages.ts'
export type { PlumtreeMessage } from './plumtree/messages.ts'
export { PLUMTREE_DEFAULTS, type PlumtreeOptions, plumtreeOptions } from './plumtree/options.ts'
export { Plumtree, type PlumtreeCounters } from './plumtree/plumtree.ts'
export { DeliveryOrder, type OrderName } from './repair/delivery-order.ts'
export type { PublicationEvent, PublicationGapEvent, RepairEvent } from './repair/events.ts'
export type { RepairMessage } from './repair/messages.ts'
export { REPAIR_DEFAULTS, type RepairOptions, repairOptions } from './repair/options.ts'
export type { PublicationRef } from './repair/publication.ts'
export { BroadcastRepair, type RepairCounters } from './repair/repair.ts'
export {
  type AnnounceCounters,
  AnnounceRelay,
  type AnnounceSetup,
} from './relay/announce/announce-relay.ts'
export type { AnnounceMessage } from './relay/announce/messages.ts'
export { ANNOUNCE_DEFAULTS, type AnnounceOptions, announceOptions } from './relay/announce/options.ts'
export { type BatchCounters, BatchRelay, type BatchSetup } from './relay/batch/batch-relay.ts'
export type { CompactForm, PrefilledItem } from './relay/batch/batch.ts'
export type { BatchEvent, BatchMessage } from './relay/batch/messages.ts'
export { BATCH_DEFAULTS, type BatchOptions, batchOptions } from './relay/batch/options.ts'
export type { Hash } from './relay/content-id.ts'
export { STEM_DEFAULTS, type StemOptions, stemOptions } from './relay/stem/options.ts'
export { type StemCounters, StemRelay } from './relay/stem/stem-relay.ts'
export type { RumorFeedback, RumorMessage } from './rumor/messages.ts'
export { RUMOR_DEFAULTS, type RumorMode, type RumorOptions, rumorOptions } from './rumor/options.ts'
export { Rumor, type RumorCounters } from './rumor/rumor.ts'
export type { TracedArrival, TracedEvent } from './tracing/events.ts'
export type { TraceMessage } from './tracing/messages.ts'
export { Tracer } from './tracing/tracer.ts'
export { GossipSub, type GossipSubConfig } from './pubsub/gossip-sub.ts'
export { anonymous, unsignedPolicy, type MessagePolicy } from './pubsub/message-policies.ts'
export type { Rpc } from './pubsub/messages.ts'
