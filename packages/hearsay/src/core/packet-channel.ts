import type { Channel, Env } from './env.ts'
import type { Message } from './message.ts'

/**
 * Chooses the channel for a best-effort message: a datagram if the message fits, otherwise a connection. Datagrams are
 * preferred, because gossip over connections would soon leave a connection open between every pair of members.
 */
export function packetChannel<M extends Message>(env: Env<M>, message: M): Extract<Channel, 'datagram' | 'connection'> {
  return env.sizeOf(message) <= env.packetBudget ? 'datagram' : 'connection'
}
