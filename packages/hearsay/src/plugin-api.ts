/**
 * The API for writing a plugin. The built-in plugins and `hearsay-extras` use this API. The module also loads in a
 * browser.
 */

// Plugins
export type { WireCipher } from './codec/wire-options.ts'
export type { Signatures, Statement } from './core/signatures.ts'
export type { Handshake, Host, HostCrypto, RecordCipher, SigningKey, Verifier } from './host/host.ts'
export type { SeedSource } from './host/seed-source.ts'
export type { BaseNode, StrictEmitter } from './node/base-node.ts'
export type { Certificate, StrictSettings } from './node/identity.ts'
export type { Drain } from './node/leave.ts'
export type { SerfClocks, SerfLayer, SwimLayer } from './node/membership-layers.ts'
export type {
  AnyPlugin,
  Mounted,
  MountedProtocol,
  MountOptions,
  Plugin,
  PluginContext,
  PluginMembership,
  ProtocolEvent,
  ProtocolPeers,
} from './node/plugin.ts'
export type { Trust, TrustOwner } from './node/trust.ts'
export type { Context } from './plugin-api/context.ts'

// Waiting
export { type HostPort, WAIT_RULES } from 'hearsay-common'
export {
  awaitReady,
  type FileHandle,
  type FileStatus,
  type FileSystem,
  type ReadyCheck,
  type Scheduler,
  Waiters,
  type WaitOptions,
  withWaitLimits,
} from 'hearsay-common/io'

// Callbacks and events of the application
export { bindCallbacks, type BoundedStreamOptions, ContextEmitter, safely } from 'hearsay-common/io'

// Helpers
export { fileError, writeFileAtomically } from 'hearsay-common/io'
export { STORE_DEFAULTS } from './features/store/protocol/replica/options.ts'
export { validateAckOptions } from './features/store/validate-options.ts'
export type { ProbeCounters } from './membership/detection/adaptive-threshold/network-quality.ts'
export type {
  EventsSkippedEvent,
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
export type {
  EventSlot,
  JoinIntent,
  LeaveIntent,
  Query,
  QueryFilter,
  QueryMessage,
  QueryResponse,
  RelayMessage,
  SerfMessage,
  SerfState,
  TagFilter,
  UserEvent,
} from './membership/serf/messages.ts'
export type { Queries, QueryParams } from './membership/serf/queries.ts'
export type { TagMatcher } from './membership/serf/query-filter.ts'
export type {
  AccusedEvent,
  DetectionEvent,
  PeerTableEvent,
  SuspicionEvent,
  VerdictEvent,
} from './membership/swim/detection-events.ts'
export type {
  Ack,
  Alive,
  Dead,
  ForeignState,
  IndirectPing,
  MemberRecord,
  MemberState,
  Nack,
  Ping,
  PushPull,
  PushPullReply,
  Refusal,
  Stamped,
  StartupHeader,
  StreamAck,
  StreamPing,
  Suspect,
  SwimMessage,
  UserData,
  Versions,
} from './membership/swim/messages.ts'
export { formatInstance } from './node/metadata.ts'
export type { NodeSettings } from './node/settings.ts'
export { BestEffortDrain } from './plugin-api/best-effort-drain.ts'
export {
  CODEC,
  type Decoded,
  decodeText,
  decodeValue,
  type Encodable,
  encodeValue,
  resolveCodec,
  type TypedCodec,
} from './plugin-api/codec.ts'
export { guarded, memberOf, nameOf, warnOfCallback } from './plugin-api/context.ts'
export { alreadyOpen, Handle, handleContext, type HandleEvents } from './plugin-api/handle.ts'
export { Iterators } from './plugin-api/iterators.ts'
export { assertCanSend, ConnectionEnv, formatId, PublishQueue } from './plugin-api/sending.ts'
export { decodeStructured, encodeStructured } from './plugin-api/structured-codec.ts'
export { runInTurns } from './plugin-api/turn.ts'
export { judge, type Judgment } from './plugin-api/verdict.ts'
export type { Contacts } from './replication/overlay/protocol/contacts.ts'
export { HyParView, type HyParViewViews } from './replication/overlay/protocol/hyparview/hyparview.ts'
export type {
  Disconnect,
  ForwardJoin,
  HyParViewMessage,
  Join,
  NeighborReply,
  NeighborRequest,
  Shuffle,
  ShuffleReply,
} from './replication/overlay/protocol/hyparview/messages.ts'
export type { HyParViewOptions } from './replication/overlay/protocol/hyparview/options.ts'
export { HYPARVIEW_PROTOCOL } from './replication/overlay/protocol/hyparview/protocol.ts'
export type { Keyring } from './transport/keyring.ts'
export type { DrainOptions } from './transport/ports.ts'
