import { sameBytes } from 'hearsay-common'
import {
  idFromPublisher,
  idFromBytes,
  type MessagePolicy,
} from '../../../../packages/extras/src/gossipsub/protocol/message-policies.ts'
import type { MessageId, PubSubMessage } from '../../../../packages/extras/src/gossipsub/protocol/messages.ts'
import { decodePublicKey, keyInPeerId, peerIdFromKey, type PublicKey } from './peer-identity.ts'
import { encodeMessage } from './rpc-writer.ts'

/** Signing and verification, supplied by the runtime. */
export interface Signer {
  /** This node's protobuf-encoded public key. */
  readonly publicKey: Uint8Array
  sign(bytes: Uint8Array): Uint8Array
  verify(key: PublicKey, bytes: Uint8Array, signature: Uint8Array): boolean
}

/**
 * Returns libp2p's StrictSign policy, under which every message is signed by its publisher.
 * @param ids - How message ids are derived. `'js'` uses the publisher's key and sequence number, js-libp2p's default.
 *   `'specification'` uses its peer id and sequence number, as in the specification and go-libp2p.
 */
export function signed(signer: Signer, ids: 'js' | 'specification' = 'specification'): MessagePolicy {
  const from = peerIdFromKey(signer.publicKey)
  const isKeyKnown = keyInPeerId(from) !== undefined
  return {
    compose: (topic, data, seqno) => {
      const message = { from, data, seqno, topic }
      const signature = signer.sign(signedBytes(message))
      return { ...message, signature, ...(isKeyKnown ? {} : { key: signer.publicKey }) }
    },
    messageId: ids === 'js' ? idFromKey : idFromPublisher,
    validate: (message) => validateSigned(message, signer),
  }
}

/** Returns the bytes that a signature covers. As in js-libp2p, an empty topic is omitted. */
export function signedBytes({ from, data, seqno, topic }: PubSubMessage): Uint8Array {
  const body = encodeMessage({
    ...(from && { from }),
    ...(data && { data }),
    ...(seqno && { seqno }),
    ...(topic && { topic }),
  })
  const bytes = new Uint8Array(PREFIX.length + body.length)
  bytes.set(PREFIX)
  bytes.set(body, PREFIX.length)
  return bytes
}

/** Returns js-libp2p's error string for an invalid signed message, or `undefined` if it is valid. */
export function validateSigned(message: PubSubMessage, { verify }: Pick<Signer, 'verify'>): string | undefined {
  const { from, seqno, signature } = message
  if (signature === undefined) return 'invalid_signature'
  if (seqno?.length !== 8) return 'invalid_seqno'
  if (from === undefined) return 'invalid_peerid'
  const key = publisherKey(from, message.key)
  if (key === undefined) return 'invalid_peerid'
  return verify(key, signedBytes(message), signature) ? undefined : 'invalid_signature'
}

/** Returns the publisher's public key, or `undefined` if it is missing or does not match the peer id. */
function publisherKey(from: Uint8Array, suppliedKey: Uint8Array | undefined): PublicKey | undefined {
  try {
    const key = suppliedKey ?? keyInPeerId(from)
    if (key === undefined || !sameBytes(peerIdFromKey(key), from)) return undefined
    return decodePublicKey(key)
  } catch {
    return undefined // malformed key or peer id
  }
}

function idFromKey({ from, key, seqno }: PubSubMessage): MessageId {
  const publisher = key ?? (from && keyInPeerId(from)) ?? EMPTY
  return idFromBytes(publisher) + idFromBytes(seqno ?? EMPTY)
}

const EMPTY = new Uint8Array(0)
/** "libp2p-pubsub:" */
const PREFIX = Uint8Array.of(0x6c, 0x69, 0x62, 0x70, 0x32, 0x70, 0x2d, 0x70, 0x75, 0x62, 0x73, 0x75, 0x62, 0x3a)
