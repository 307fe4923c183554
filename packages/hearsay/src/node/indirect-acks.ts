import { BoundedMap, encodeUtf8 } from 'hearsay-common'
import type { Message } from '../core/message.ts'
import { MAX_SIGNATURE_BYTES, type Signatures, type Signer } from '../core/signatures.ts'
import {
  type IndirectPing,
  type Ping,
  type StreamPing,
  SWIM_TAGS,
  type SwimMessage,
} from '../membership/swim/messages.ts'

const PURPOSE = 'ack'
const NO_PAYLOAD = new Uint8Array(0)
const MAX_PROBES = 2048

/**
 * Accepts an ack only if it comes from the ping's target, so that no other member can answer for a crashed one.
 *
 * In an indirect probe, a helper pings the target for the prober. The helper puts a challenge in the ping's
 * `sourceNode` field. The target signs the challenge in its ack, and the helper relays that signature. SWIM must send
 * each follow-up message synchronously, because the challenge and the signature are discarded when the message handler
 * returns.
 */
export class IndirectAcks {
  readonly #signatures: Signatures
  readonly #instance: number
  /** The target of each ping that this node has sent, by sequence number. */
  readonly #targets = new BoundedMap<number, string>(MAX_PROBES)
  /** The challenge to put in the next ping. Set only while an indirect ping request is being handled. */
  #challenge: string | undefined
  #proof: Uint8Array | undefined

  constructor(signatures: Signatures, instance: number) {
    this.#signatures = signatures
    this.#instance = instance
  }

  /** Passes a received message to `deliver`. An ack is dropped unless it was sent or signed by the probed member. */
  receive(message: SwimMessage, sender: Signer, deliver: (message: Message) => void): void {
    const isAck = message.tag === SWIM_TAGS.ack || message.tag === SWIM_TAGS.streamAck
    const target = isAck ? this.#targets.get(message.sequence) : undefined
    if (target !== undefined && target !== sender.name) {
      if (message.tag !== SWIM_TAGS.ack) return
      const challenge = encodeUtf8(`${this.#instance} ${message.sequence}`)
      const signer = this.#signatures.verify(PURPOSE, challenge, message.payload)
      const ack = { ...message, payload: NO_PAYLOAD }
      return typeof signer === 'object' && signer.name === target ? deliver(ack) : undefined
    }
    if (message.tag === SWIM_TAGS.indirectPing) this.#challenge = `${sender.instance} ${message.sequence}`
    else if (message.tag === SWIM_TAGS.ping && (message.sourceNode ?? sender.name) !== sender.name)
      this.#proof = this.#signatures.sign(PURPOSE, encodeUtf8(message.sourceNode ?? ''))
    else if (message.tag === SWIM_TAGS.ack && message.payload.length <= MAX_SIGNATURE_BYTES)
      this.#proof = message.payload
    try {
      deliver(message)
    } finally {
      this.#challenge = this.#proof = undefined
    }
  }

  /** Adds any pending challenge or proof to an outgoing message, and returns the result. */
  prepare(message: SwimMessage): SwimMessage {
    if (isPing(message) && message.node !== '') this.#targets.set(message.sequence, message.node)
    if (message.tag === SWIM_TAGS.ping && this.#challenge) return { ...message, sourceNode: this.#challenge }
    return message.tag === SWIM_TAGS.ack && this.#proof ? { ...message, payload: this.#proof } : message
  }
}

/** Returns whether a message is a ping of any kind. */
export function isPing(message: Message): message is Ping | IndirectPing | StreamPing {
  return (
    message.tag === SWIM_TAGS.ping || message.tag === SWIM_TAGS.indirectPing || message.tag === SWIM_TAGS.streamPing
  )
}
