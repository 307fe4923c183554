import type { Channel, Env } from './env.ts'
import type { Message } from './message.ts'

/**
 * How to send what may be lost: in a datagram if it fits into one. A link would be kept for a while, and whoever talks to
 * members by chance would soon have one to each.
 */
export function packetChannel<M extends Message>(env: Env<M>, message: M): Extract<Channel, 'datagram' | 'link'> {
  return env.sizeOf(message) <= env.packetBudget ? 'datagram' : 'link'
}
