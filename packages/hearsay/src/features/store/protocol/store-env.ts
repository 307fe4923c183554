import type { Env, PeerId, TimerId } from '../../../core/env.ts'
import type { LayerEvent } from '../../../core/event.ts'
import type { Message } from '../../../core/message.ts'
import { WrappedEnv } from '../../../core/wrapped-env.ts'
import type { StoreHeader } from './messages.ts'

/** The exclusive upper bound of a store's own timer keys. The higher bits of a key identify the store. */
export const TIMER_KEYS = 0x100000000

/** Identifies one of a node's stores. */
interface StoreAddress {
  readonly name: string
  /**
   * An id that distinguishes this store's timers from those of other stores, including an earlier store with the same
   * name.
   */
  readonly id: number
  /** Returns the current message header. */
  header(): StoreHeader
}

/** One store's view of the shared environment. It tags messages, timers and events with the store's identity. */
export class StoreEnv extends WrappedEnv {
  /** The number of records that the store has sent. */
  recordsSent = 0
  readonly #address: StoreAddress
  /**
   * Caches the last message and its copy with the store's header. A message to many peers is then encoded only once.
   */
  #last: readonly [message: Message, addressed: Message] | undefined

  constructor(outer: Env, address: StoreAddress) {
    super(outer)
    this.#address = address
  }

  override sizeOf(message: Message): number {
    return super.sizeOf('store' in message ? message : this.#addressed(message))
  }

  /** Sends a message. It always uses a connection, which is reliable and works where datagrams are blocked. */
  override send(to: PeerId, message: Message): void {
    this.recordsSent += recordsIn(message)
    super.send(to, this.#addressed(message), 'connection')
  }

  override setTimer(delayMs: number, kind: number, key: number): TimerId {
    return super.setTimer(delayMs, kind, this.#address.id * TIMER_KEYS + key)
  }

  override emit(event: LayerEvent): void {
    super.emit({ ...event, store: this.#address.name } as LayerEvent)
  }

  #addressed(message: Message): Message {
    if (this.#last?.[0] !== message) this.#last = [message, { ...message, ...this.#address.header() }]
    return this.#last[1]
  }
}

/** Returns the number of records that a message carries. */
export function recordsIn(message: Message): number {
  return (message as { readonly records?: readonly Uint8Array[] }).records?.length ?? 0
}
