import type { Message } from '../../core/message.ts'

/** A phase of a stream exchange. Each leg is one simulation event. */
export type Leg = 'connect' | 'request' | 'waiting' | 'reply' | 'refused' | 'reset'

/** A simulated stream: a request and an optional reply. */
export interface Exchange {
  readonly id: number
  readonly from: number
  readonly to: number
  /** The acceptor's process count when the connection was established, used to detect restarts. */
  toProcess: number
  readonly request: Message
  readonly requestSize: number
  readonly wantsReply: boolean
  leg: Leg
  /** The tick at which the current leg started. */
  sentTick: number
  /** Whether the dialer is still waiting for the outcome. */
  isOpen: boolean
  /** Whether the current leg has reached the remote machine. Its process may not have read it yet. */
  isReceived: boolean
  /** The handle of the timeout event. */
  timeout: number
  reply: Message | undefined
  replySize: number
  /** The next retransmission delay while the path is partitioned. */
  retryMs: number
}
