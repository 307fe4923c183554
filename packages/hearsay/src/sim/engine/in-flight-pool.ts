import type { Message } from '../../core/message.ts'

/** Stores in-flight datagrams in parallel arrays with reusable slots, so that sending allocates nothing. */
export class InFlightPool {
  readonly #messages: (Message | undefined)[] = []
  readonly #senders: number[] = []
  readonly #sizes: number[] = []
  readonly #sentTicks: number[] = []
  readonly #free: number[] = []

  get size(): number {
    return this.#messages.length - this.#free.length
  }

  /** Stores a datagram and returns its slot. */
  put(from: number, message: Message, size: number, sentTick: number): number {
    const slot = this.#free.length > 0 ? (this.#free.pop() as number) : this.#messages.length
    this.#messages[slot] = message
    this.#senders[slot] = from
    this.#sizes[slot] = size
    this.#sentTicks[slot] = sentTick
    return slot
  }

  /** Frees a slot and returns its message. */
  take(slot: number): Message {
    const message = this.#messages[slot] as Message
    this.#messages[slot] = undefined
    this.#free.push(slot)
    return message
  }

  /** Returns the sender of the datagram in a slot. The sender can be read until the slot is reused. */
  senderOf(slot: number): number {
    return this.#senders[slot] as number
  }

  /** Returns the tick at which a slot's datagram was sent. Call it before the slot is reused. */
  sentTickOf(slot: number): number {
    return this.#sentTicks[slot] as number
  }

  /** Returns the size of the datagram in a slot, in bytes. Valid until the slot is reused. */
  sizeOf(slot: number): number {
    return this.#sizes[slot] as number
  }
}
