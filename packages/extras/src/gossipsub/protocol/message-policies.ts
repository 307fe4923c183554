import { sha256 } from 'hearsay/core'
import type { MessageId, PubSubMessage } from './messages.ts'

/**
 * Defines how messages identify their publisher and how their ids are computed. All nodes of a topic must use the same
 * policy.
 */
export interface MessagePolicy {
  /** Creates a local message. `seqno` is unique. */
  compose(topic: string, data: Uint8Array, seqno: Uint8Array): PubSubMessage
  /** Returns a message's id. Equal messages have the same id, and different messages have different ids. */
  messageId(message: PubSubMessage): MessageId
  /** Returns the reason why a message is invalid, or `undefined` if it is valid. */
  validate(message: PubSubMessage): string | undefined
}

/**
 * The policy for messages without a publisher (libp2p's StrictNoSign). The id is the SHA-256 of the data, as in
 * js-libp2p. Messages with equal data therefore count as duplicates, even across topics.
 */
export const anonymous: MessagePolicy = {
  compose: (topic, data) => ({ topic, data }),
  messageId: ({ data }) => idFromBytes(sha256(data ?? EMPTY)),
  validate: ({ from, seqno, signature, key }) => {
    if (signature !== undefined) return 'signature_present'
    if (from !== undefined) return 'from_present'
    if (seqno !== undefined) return 'seqno_present'
    return key === undefined ? undefined : 'key_present'
  },
}

/**
 * Returns a policy for unsigned messages. Use it only among trusted peers. A message's id is its publisher followed by
 * its sequence number, as in libp2p's pubsub specification.
 *
 * @param from - This node's identity, at most 256 bytes.
 */
export function unsignedPolicy(from: Uint8Array): MessagePolicy {
  return {
    compose: (topic, data, seqno) => ({ topic, data, from, seqno }),
    messageId: idFromPublisher,
    validate: validatePublisher,
  }
}

/** Returns a message id that consists of the publisher's identity and the sequence number. */
export function idFromPublisher({ from = EMPTY, seqno = EMPTY }: PubSubMessage): MessageId {
  return idFromBytes(from) + idFromBytes(seqno)
}

/** Converts bytes to an id with one character per byte. */
export function idFromBytes(bytes: Uint8Array): MessageId {
  let id = ''
  for (let i = 0; i < bytes.length; i++) id += String.fromCharCode(bytes[i] as number)
  return id
}

function validatePublisher({ from, seqno }: PubSubMessage): string | undefined {
  if (from === undefined || from.length === 0 || from.length > 256) return 'invalid_peerid'
  return seqno?.length === 8 ? undefined : 'invalid_seqno'
}

const EMPTY = new Uint8Array(0)
