/** Less commonly needed plugins for hearsay. This module also loads in a browser. */
export {
  clock,
  type ClockApi,
  type ClockOffset,
  type ClockOptions,
  ClusterClock,
  type ClusterTime,
} from './clock/index.ts'
export {
  type EndpointChange,
  EndpointState,
  endpointState,
  type EndpointStateApi,
  type EndpointStateEvents,
  type EndpointStateOptions,
  type EndpointStateStats,
  type MemberState,
  type VersionedValue,
} from './endpoint-state/index.ts'
export { gossipsub, type GossipsubApi, type GossipsubStats } from './gossipsub/index.ts'
export type { GossipsubPluginOptions } from './gossipsub/index.ts'
export { type Gossipsub, type GossipsubReceipt } from './gossipsub/index.ts'
export {
  type GossipsubEvents,
  type GossipsubMessage,
  type GossipsubSubscribeOptions,
  type GossipsubSubscription,
  type GossipsubVerdict,
} from './gossipsub/index.ts'
export type {
  ExpiredMessage,
  MailboxMessage,
  MailboxOptions,
  MailboxSendOptions,
  MailboxSendResult,
  MailboxStatus,
  MailboxWriteOptions,
} from './mailbox/index.ts'
export { mailbox, type MailboxApi } from './mailbox/index.ts'
export { type Mailbox } from './mailbox/index.ts'
export { relay, type RelayApi, type RelayStats } from './relay/index.ts'
export type { RelayPluginOptions } from './relay/index.ts'
export { type Relay, type RelayBatch, type RelayEvents, type RelayItem } from './relay/index.ts'
export {
  type ReceivedRumor,
  rumor,
  type RumorApi,
  type RumorEvents,
  type RumorPluginOptions,
  Rumors,
  type RumorStats,
} from './rumor/index.ts'
