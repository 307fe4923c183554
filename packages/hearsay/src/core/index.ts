export { AddressBook, type Address } from './address-book.ts'
export type { Channel, Env, PeerId, TimerId } from './env.ts'
export type {
  ConnectionEvent,
  ConnectionLostEvent,
  LagEvent,
  LayerEvent,
  RuntimeEvent,
  UndeliverableEvent,
} from './event.ts'
export * from './fields.ts'
export type { Layer } from './layer.ts'
export { type Message, PACKET, type Packet, packet, type StreamRequest } from './message.ts'
export { packetChannel } from './packet-channel.ts'
export type * from './ports.ts'
export * from './protocol.ts'
export { RecordingEnv, type RecordingOptions, type SentMessage } from './recording-env.ts'
export { Stack } from './stack.ts'
export { DecodeError, HearsayError, WireError, type WireErrorCode } from 'hearsay-common'
export { HOP_COUNT } from './hop-count.ts'
export { sha256 } from './sha256.ts'
export { WrappedEnv } from './wrapped-env.ts'
