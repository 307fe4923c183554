import type { Env, PeerId, TimerId } from '../../../core/env.ts'
import type { LayerEvent } from '../../../core/event.ts'
import type { Message } from '../../../core/message.ts'
import { WrappedEnv } from '../../../core/wrapped-env.ts'
import type { StoreHeader } from './messages.ts'

/** Each store's timer keys must be below this value. The higher bits hold the store's id. */
export const TIMER_KEYS = 0x100000000

/** Identifies one of a node's stores. */
interface StoreAddress {
  readonly name: string
  /** Identifies this store in timer keys. A store that is closed and reopened gets a new id. */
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
   * The most recently sent message, and a copy of it with the store's header. If the message goes to many peers, the
   * copy is reused, so it is encoded only once.
   */
  #last: readonly [message: Message, addressed: Message] | undefined

  constructor(outer: Env, address: StoreAddress) {
    super(outer)
    this.#address = address
  }

  override sizeOf(message: Message): number {
    return super.sizeOf('store' in message ? message : this.#addressed(message))
  }

  /**
   * Sends a message, always over a connection. Connections are reliable, and they work even if datagrams are blocked.
   */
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
