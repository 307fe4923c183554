/**
 * The API for writing a plugin. The built-in plugins and `hearsay-extras` use this API. The module also loads in a
 * browser.
 */

// Plugins
export type { ReadyCheck } from 'hearsay-common/io'
export type { Signatures, Statement } from './core/signatures.ts'
export type { Host } from './host/host.ts'
export type { BaseNode } from './node/base-node.ts'
export type { Drain } from './node/leave.ts'
export type { SerfLayer, SwimLayer } from './node/membership-layers.ts'
export type { AnyPlugin, MountedProtocol, Plugin, PluginContext, ProtocolEvent, ProtocolPeers } from './node/plugin.ts'
export type { Trust } from './node/trust.ts'
export type { Context } from './plugin-api/context.ts'

// Helpers
export { STORE_DEFAULTS } from './features/store/protocol/replica/options.ts'
export { validateAckOptions } from './features/store/validate-options.ts'
export { formatInstance } from './node/metadata.ts'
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
export { type DiskMonitor, diskMonitor } from './plugin-api/disk-monitor.ts'
export { alreadyOpen, Handle, handleContext, type HandleEvents } from './plugin-api/handle.ts'
export { Iterators } from './plugin-api/iterators.ts'
export { assertCanSend, ConnectionEnv, formatId, PublishQueue } from './plugin-api/sending.ts'
export { decodeStructured, encodeStructured } from './plugin-api/structured-codec.ts'
export { runInTurns } from './plugin-api/turn.ts'
export { judge, type Judgment } from './plugin-api/verdict.ts'
export { HyParView } from './replication/overlay/protocol/hyparview/hyparview.ts'
export { HYPARVIEW_PROTOCOL } from './replication/overlay/protocol/hyparview/protocol.ts'
