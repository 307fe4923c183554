import type { PeerId } from '../core/env.ts'
import type { Message } from '../core/message.ts'
import { SWIM_TAGS } from '../core/tags.ts'
import type { Ack, Ping, SwimMessage } from '../protocols/membership/swim/messages.ts'
import { ByteCounter } from './msgpack/byte-counter.ts'

type SizeOf = (message: Message) => number

const counter = new ByteCounter()

/**
 * The same sizes, sooner, where all addresses are as long as that of `source`. Pings and acks are nearly all that a cluster
 * sends in peace: of these only the values that differ are counted, and the codec is asked once for the rest.
 */
export function withProbeSizes(sizeOf: SizeOf, source: PeerId): SizeOf {
  const ping: Ping = { tag: SWIM_TAGS.ping, sequence: 0, node: 'a', source, sourceNode: 'b' }
  const ack: Ack = { tag: SWIM_TAGS.ack, sequence: 0, payload: new Uint8Array(0) }
  const [aroundPing, aroundAck] = [sizeOf(ping) - valuesOfPing(ping), sizeOf(ack) - valuesOfAck(ack)]
  return (message) => {
    const known = message as SwimMessage
    switch (known.tag) {
      case SWIM_TAGS.ping:
        return known.source !== undefined && known.sourceNode ? aroundPing + valuesOfPing(known) : sizeOf(known)
      case SWIM_TAGS.ack:
        return aroundAck + valuesOfAck(known)
      default:
        return sizeOf(known)
    }
  }
}

function valuesOfPing({ sequence, node, sourceNode = '' }: Ping): number {
  counter.truncate(0)
  counter.int(sequence)
  counter.text(node)
  counter.text(sourceNode)
  return counter.length
}

function valuesOfAck({ sequence, payload }: Ack): number {
  counter.truncate(0)
  counter.int(sequence)
  counter.blob(payload)
  return counter.length
}
