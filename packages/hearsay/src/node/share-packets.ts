import { isNative } from '../codec/index.ts'
import { type Message, packet } from '../core/message.ts'

/** A message that waits to be sent over a link, and about how many bytes it takes. */
export interface Outgoing {
  readonly message: Message
  readonly bytes: number
}

/** Parts in one packet at most: what a compound may have. */
const MAX_PARTS = 127
/** Bytes of parts from which on no more are added to a packet. Our choice: as much as a socket gives at once. */
const FULL_BYTES = 65_536

/**
 * What is sent together over a link, in order: of hearsay's own messages many share a packet, so that one seal does for
 * them all. Others leave as they are. A packet has no checksum of its own: it goes by TCP, on whose checksum
 * memberlist's streams rely too.
 */
export function sharePackets(outgoing: readonly Outgoing[]): Message[] {
  const packets: Message[] = []
  let parts: Message[] = []
  let size = 0
  for (const { message, bytes } of outgoing) {
    const isPart = isNative(message)
    if (!isPart || parts.length === MAX_PARTS || size + bytes > FULL_BYTES) {
      if (parts.length > 0) packets.push(packet(parts, false))
      parts = []
      size = 0
    }
    if (isPart) parts.push(message)
    else packets.push(message)
    size += bytes
  }
  if (parts.length > 0) packets.push(packet(parts, false))
  return packets
}
