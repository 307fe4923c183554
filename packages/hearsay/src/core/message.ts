/** A message between nodes. The tag, allocated in `tags.ts`, identifies its type and the layer that owns it. */
export interface Message {
  readonly tag: number
}

/** An ordered list of messages sent in one datagram. Built by SWIM and unpacked by the {@link Stack}. */
export interface Packet extends Message {
  readonly tag: typeof PACKET
  readonly parts: readonly Message[]
  /** Whether the receiver is known to accept checksums, so that the codec may add one. */
  readonly allowsChecksum: boolean
}

/** The tag of a {@link Packet}. */
export const PACKET = 0

/** Creates a packet from a list of messages. */
export function packet(parts: readonly Message[], allowsChecksum = false): Packet {
  return { tag: PACKET, parts, allowsChecksum }
}
