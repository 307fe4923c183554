/**
 * The API for writing a protocol: its environment, its wire format and the interfaces between layers. Nothing here
 * performs I/O.
 */

// Layers
export type { Steps } from 'hearsay-common'
export type { Env, PeerId, TimerId } from './env.ts'
export type { LayerEvent, RuntimeEvent, UndeliverableEvent } from './event.ts'
export { invariant } from './invariant.ts'
export type { Layer } from './layer.ts'
export { type Message, USER_TAGS, type UserMessage } from './message.ts'
export { sha256 } from './sha256.ts'
export { WrappedEnv } from './wrapped-env.ts'

// Wire formats
export { ByteReader, ByteWriter } from 'hearsay-common'
export { BYTES, type Field, FLAG, FLOAT, HASH, INT, list, optional, PEER, record, TEXT, UINT } from './fields.ts'
export { HOP_COUNT } from './hop-count.ts'
export { defineProtocol, type Protocol } from './protocol.ts'

// Ports
export type {
  DeliveredEvent,
  Dissemination,
  MemberGoneEvent,
  Membership,
  MembershipEvent,
  NeighborEvent,
  Peers,
  PeerSampler,
  PublishReceipt,
  PubSub,
  TopicMessageEvent,
} from './ports.ts'

// Options and arguments
export {
  checkedPayload,
  checkName,
  checkOptions,
  checkText,
  checkValue,
  choices,
  type Constraint,
  COUNT,
  DELAY,
  DURATION,
  integers,
  invalidOption,
  MAX_COUNT,
  numbers,
  type OptionTable,
  type Overrides,
  resolveOptions,
  type Rule,
  type Rules,
  typesOf,
} from 'hearsay-common'

// Errors
export { DecodeError, HearsayError, WireError } from 'hearsay-common'
