import type { Env, PeerId, TimerId } from '../../../core/env.ts'
import type { Event } from '../../../core/event.ts'
import type { Message } from '../../../core/message.ts'
import { WrappedEnv } from '../../../core/wrapped-env.ts'
import type { StoreSender } from './messages.ts'

/** Kinds of timers from here on are those of stores. */
export const STORE_TIMERS = 16
/** Keys of a store's timers are below this; above stands whose timer it is. */
export const TIMER_KEYS = 0x100000000

/** What tells one store from the others of its node. */
interface StoreAddress {
  readonly name: string
  /** Tells its timers from those of an earlier one of this name. */
  readonly id: number
  /** What its messages say of it now. */
  sender(): StoreSender
}

/** A message of a store as it travels. */
interface Addressed {
  readonly message: Message
  readonly addressed: Message
  readonly size: number
}

/** What one store sees of the environment that it shares with others. */
export class StoreEnv extends WrappedEnv {
  readonly #address: StoreAddress
  readonly #send: (to: PeerId, message: Message, size: number) => void
  /** One message to many is measured and addressed once. */
  #last: Addressed | undefined

  /** @param send takes what is to go to a peer, however large */
  constructor(outer: Env, address: StoreAddress, send: (to: PeerId, message: Message, size: number) => void) {
    super(outer)
    this.#address = address
    this.#send = send
  }

  override sizeOf(message: Message): number {
    return this.#addressed(message).size
  }

  override send(to: PeerId, message: Message): void {
    const { addressed, size } = this.#addressed(message)
    this.#send(to, addressed, size)
  }

  override setTimer(delayMs: number, kind: number, key: number): TimerId {
    return super.setTimer(delayMs, STORE_TIMERS + kind, this.#address.id * TIMER_KEYS + key)
  }

  override emit(event: Event): void {
    super.emit({ ...event, store: this.#address.name } as Event)
  }

  #addressed(message: Message): Addressed {
    if (this.#last?.message === message) return this.#last
    const addressed = { ...message, ...this.#address.sender() }
    this.#last = { message, addressed, size: super.sizeOf(addressed) }
    return this.#last
  }
}
