import type { Env, PeerId, TimerId } from '../../../core/env.ts'
import type { LayerEvent } from '../../../core/event.ts'
import type { Message } from '../../../core/message.ts'
import { WrappedEnv } from '../../../core/wrapped-env.ts'
import type { StoreHeader } from './messages.ts'

/** Timer kinds from this number up belong to store replicas. */
export const STORE_TIMERS = 16
/** A replica's timer keys are below this number. The higher bits identify the replica. */
export const TIMER_KEYS = 0x100000000

/** Identifies one store among those of its node. */
interface StoreAddress {
  readonly name: string
  /** Distinguishes this replica's timers from those of an earlier replica with the same name. */
  readonly id: number
  /** Returns the current message header. */
  sender(): StoreHeader
}

/** A message, its form with the header added, and the size of that form. */
interface Addressed {
  readonly message: Message
  readonly addressed: Message
  readonly size: number
}

/** One replica's view of the shared environment. It tags messages, timers and events with the store's identity. */
export class StoreEnv extends WrappedEnv {
  readonly #address: StoreAddress
  readonly #send: (to: PeerId, message: Message, size: number) => void
  /** Caches the last message, so that one sent to many peers is tagged and measured once. */
  #last: Addressed | undefined

  /** @param send - Sends a message of any size to a peer. */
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

  override emit(event: LayerEvent): void {
    super.emit({ ...event, store: this.#address.name } as LayerEvent)
  }

  #addressed(message: Message): Addressed {
    if (this.#last?.message === message) return this.#last
    const addressed = { ...message, ...this.#address.sender() }
    this.#last = { message, addressed, size: super.sizeOf(addressed) }
    return this.#last
  }
}
