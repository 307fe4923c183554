/**
 * The API for writing a plugin. The built-in plugins and `hearsay-extras` use this API. The module also loads in a
 * browser.
 */

// Plugins
export type { Host } from './host/host.ts'
export type { BaseNode } from './node/base-node.ts'
export type { AnyPlugin, MountedProtocol, Plugin, PluginContext, ProtocolEvent, ProtocolPeers } from './node/plugin.ts'
export type { Context } from './plugin-api/context.ts'

// Waiting
export { WAIT_RULES } from 'hearsay-common'
export { awaitReady, type ReadyCheck, Waiters, type WaitOptions, withWaitLimits } from 'hearsay-common/io'

// Callbacks and events of the application
export { bindCallbacks, type BoundedStreamOptions, ContextEmitter, safely } from 'hearsay-common/io'

// Helpers
export { fileError, writeFileAtomically } from 'hearsay-common/io'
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
export { alreadyOpen, Handle, handleContext, type HandleEvents } from './plugin-api/handle.ts'
export { Iterators } from './plugin-api/iterators.ts'
export { assertCanSend, ConnectionEnv, formatId, PublishQueue } from './plugin-api/sending.ts'
export { decodeStructured, encodeStructured } from './plugin-api/structured-codec.ts'
export { runInTurns } from './plugin-api/turn.ts'
export { judge, type Judgment } from './plugin-api/verdict.ts'
export { HyParView } from './replication/overlay/protocol/hyparview/hyparview.ts'
export type { HyParViewMessage } from './replication/overlay/protocol/hyparview/messages.ts'
export { HYPARVIEW_PROTOCOL } from './replication/overlay/protocol/hyparview/protocol.ts'
