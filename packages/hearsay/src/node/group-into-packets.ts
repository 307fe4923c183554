import { isNative } from '../codec/index.ts'
import { type Message, packet } from '../core/message.ts'

/** A message queued on a connection, with its approximate size in bytes. */
export interface Outgoing {
  readonly message: Message
  readonly bytes: number
}

/** The maximum number of parts in a compound packet. */
const MAX_PARTS = 127
/** The size at which a packet is full. Chosen to match one socket read. */
const FULL_BYTES = 65_536

/**
 * Groups queued messages into packets, preserving their order. Consecutive hearsay-native messages share a packet so
 * that they are encrypted together; other messages are sent on their own. The packets have no checksum, because they
 * rely on TCP's, as memberlist streams do.
 */
export function groupIntoPackets(outgoing: readonly Outgoing[]): Message[] {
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
