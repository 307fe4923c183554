/** What a plugin needs from the library. This module also loads in a browser. */
export { STORE_DEFAULTS } from './features/store/protocol/replica/options.ts'
export { ReplicatedStore } from './features/store/replicated-store.ts'
export { validateAckOptions } from './features/store/validate-options.ts'
export type { Host } from './host/host.ts'
export { formatInstance } from './node/metadata.ts'
export type { MountedProtocol, Plugin, PluginContext, ProtocolEvent } from './node/plugin.ts'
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
export { type Context, guarded, memberOf, nameOf, warnOfCallback } from './plugin-api/context.ts'
export { alreadyOpen, Handle, handleContext, type HandleEvents } from './plugin-api/handle.ts'
export { Iterators } from './plugin-api/iterators.ts'
export { assertCanSend, ConnectionEnv, formatId, PublishQueue } from './plugin-api/sending.ts'
export { decodeStructured, encodeStructured } from './plugin-api/structured-codec.ts'
export { runInTurns } from './plugin-api/turn.ts'
export { judge, type Judgment } from './plugin-api/verdict.ts'
export { HyParView } from './replication/overlay/protocol/hyparview/hyparview.ts'
export { HYPARVIEW_PROTOCOL } from './replication/overlay/protocol/hyparview/protocol.ts'
