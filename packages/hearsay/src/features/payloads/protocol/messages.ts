import type { Message } from '../../../core/message.ts'

/** The tags of the payload transfer messages. */
export const PAYLOADS_TAGS = {
  have: 0,
  received: 1,
  want: 2,
  part: 3,
  request: 4,
  manifest: 5,
  end: 6,
} as const

/** A message about one payload. The payload's id is the hash of its manifest. */
interface PayloadMessage extends Message {
  readonly id: Uint8Array
}

/** Requests the manifest. */
export interface ManifestRequest extends PayloadMessage {
  readonly tag: typeof PAYLOADS_TAGS.request
}

/** An encoded manifest. Its hash identifies the payload. */
export interface ManifestMessage extends Message {
  readonly tag: typeof PAYLOADS_TAGS.manifest
  readonly bytes: Uint8Array
}

/** A bitfield of the parts that the sender has, least significant bit first. */
export interface PartsBitfield extends PayloadMessage {
  readonly tag: typeof PAYLOADS_TAGS.have
  /** The number of the part that the first bit represents. Always a multiple of 8. */
  readonly first: number
  readonly bits: Uint8Array
  /**
   * If true, this message starts a new exchange. The receiver discards its record of the sender's parts, and replies
   * with its own bitfield.
   */
  readonly wantsReply: boolean
}

/** Announces the parts that the sender has received since its last announcement. */
export interface PartsReceived extends PayloadMessage {
  readonly tag: typeof PAYLOADS_TAGS.received
  readonly parts: readonly number[]
}

/** Requests parts. */
export interface PartsRequest extends PayloadMessage {
  readonly tag: typeof PAYLOADS_TAGS.want
  readonly parts: readonly number[]
}

/** The data of one part. */
export interface Part extends PayloadMessage {
  readonly tag: typeof PAYLOADS_TAGS.part
  readonly part: number
  /** The part's data. A runtime must not keep this buffer after `send` returns, because the sender reuses it. */
  readonly bytes: Uint8Array
}

/** Tells a peer to stop exchanging the parts of a payload with this node. */
export interface EndExchange extends PayloadMessage {
  readonly tag: typeof PAYLOADS_TAGS.end
}

/** The messages of the payload transfer protocol. */
export type PayloadsMessage =
  | ManifestRequest
  | ManifestMessage
  | PartsBitfield
  | PartsReceived
  | PartsRequest
  | Part
  | EndExchange
