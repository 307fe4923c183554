import type { Message } from '../../core/message.ts'
import type { NetworkOptions } from '../network/network.ts'
import type { TraceMode } from '../trace/recorder.ts'

/** A codec that the simulation applies to every message. */
export interface Wire {
  encode(message: Message): Uint8Array
  decode(bytes: Uint8Array): Message
  /**
   * Flips one bit of a datagram, and decodes the result. Returns undefined if the decoder rejects the datagram.
   *
   * @param random - A uint32 source that selects the bit.
   */
  decodeCorrupted(bytes: Uint8Array, random: () => number): Message | undefined
}

/** Options for {@link Simulation}. */
export interface SimOptions {
  /** The seed for all randomness. The same seed and the same calls produce the same run. */
  readonly seed: number
  readonly network?: NetworkOptions
  /** Returns a message's size in bytes. Default: 50 for every message. */
  readonly sizeOf?: (message: Message) => number
  /**
   * The number of bytes available for the messages in one packet. Default: 1398 (memberlist's 1400 bytes, less the
   * header of a compound message).
   */
  readonly packetBudget?: number
  /** How much of the run to record. Default: `'hash'`. */
  readonly trace?: TraceMode
  /** Encodes and decodes every message. This is slower than passing messages by reference, but finds more bugs. */
  readonly wire?: Wire
  /**
   * The CPU time to process one message, in milliseconds. Messages queue for the CPU in FIFO order. Default: 0, or 0.05
   * on a node with a CPU limit.
   */
  readonly serviceMs?: number
  /**
   * The maximum clock drift in parts per million. It must be below 1,000,000. Each node gets a constant drift sampled
   * from ±`driftPpm`. Default: 0.
   */
  readonly driftPpm?: number
}
