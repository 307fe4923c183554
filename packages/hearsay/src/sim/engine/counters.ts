import { type Message, PACKET, type Packet } from '../../core/message.ts'
import { envelopeTag, type Protocol } from '../../core/protocol.ts'

/**
 * A simulation's counters. Byte counts cover the encoded messages, without IP and UDP headers.
 *
 * @example
 * const lossRate = sim.counters.datagramsLost / sim.counters.datagramsSent
 */
export class Counters {
  /** Executed simulation events: arrivals, timers and actions. */
  events = 0
  timersFired = 0
  datagramsSent = 0
  datagramsDelivered = 0
  /** The number of datagrams lost in the network because of partitions or random loss. */
  datagramsLost = 0
  /** The number of datagrams that were dropped because the receiver had crashed or its receive buffer was full. */
  datagramsDropped = 0
  datagramsDuplicated = 0
  /** Datagrams with a flipped bit. Those that the decoder rejects also count as lost. */
  datagramsCorrupted = 0
  datagramBytes = 0
  streamsOpened = 0
  streamsAnswered = 0
  streamsFailed = 0
  streamBytes = 0
  /**
   * The number of messages sent, indexed by message tag. If a packet bundles several messages, the packet and each of
   * its messages are counted under their own tags. For a mounted protocol, use {@link sent}.
   */
  readonly byTag: number[] = new Array<number>(256).fill(0)

  /** The total number of bytes sent. */
  get bytes(): number {
    return this.datagramBytes + this.streamBytes
  }

  /** Returns how many messages a mounted protocol has sent with any of the given tags. */
  sent(protocol: Pick<Protocol, 'id'>, ...tags: readonly number[]): number {
    return tags.reduce((sum, tag) => sum + (this.byTag[envelopeTag(protocol, tag)] ?? 0), 0)
  }

  /**
   * Increments the counter for the message's tag. If the message is a packet, also counts the messages in the packet.
   */
  countTags(message: Message): void {
    const { tag } = message
    this.byTag[tag] = (this.byTag[tag] ?? 0) + 1
    if (tag !== PACKET) return
    const { parts = [] } = message as Partial<Packet> // a root layer has no envelopes, and may use tag 0 itself
    for (let i = 0; i < parts.length; i++) this.countTags(parts[i] as Message)
  }
}
