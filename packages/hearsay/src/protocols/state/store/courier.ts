import type { Env, PeerId } from '../../../core/env.ts'
import { STORE_TAGS } from '../../../core/tags.ts'
import type { StoreMessage, Want } from './messages.ts'
import type { Outlet } from './outlet.ts'
import { inPortions } from './portions.ts'
import type { Urgency } from './urgency.ts'

/** Portions that leave before the node does something else: fewer bytes than a link takes at once. Our choice. */
const MAX_AT_ONCE = 4
/** Peers that are served at a time; more ask again. Our choice. */
const MAX_ORDERS = 64

/** What a peer still gets. */
interface Order {
  readonly turn: number
  /** Portions that were sent. */
  sent: number
  readonly portions: Iterator<Uint8Array[], void>
  /** Read ahead, so that the last portion is known to be the last. */
  next: Uint8Array[] | undefined
}

/** Sends peers the records that they want: a portion to each in turn, as fast as the budget allows. */
export class Courier {
  readonly #env: Env<StoreMessage>
  readonly #timer: number
  readonly #urgency: Urgency
  readonly #outlet: Outlet
  readonly #orders = new Map<PeerId, Order>()
  #isWaiting = false

  /** @param timer the kind of timer after which {@link onTimer} is to be called */
  constructor(env: Env<StoreMessage>, timer: number, urgency: Urgency, outlet: Outlet) {
    this.#env = env
    this.#timer = timer
    this.#urgency = urgency
    this.#outlet = outlet
  }

  onWant(from: PeerId, { turn, ids }: Want): void {
    const known = this.#orders.get(from)
    if (known?.turn === turn || (known === undefined && this.#orders.size >= MAX_ORDERS)) return
    const portions = inPortions(this.#urgency.inOrder(ids))
    this.#orders.set(from, { turn, sent: 0, portions, next: portions.next().value ?? [] })
    if (!this.#isWaiting) this.#serve()
  }

  onTimer(): void {
    this.#isWaiting = false
    this.#serve()
  }

  #serve(): void {
    let sent = 0
    for (const [peer, order] of this.#orders) {
      const { waitMs } = this.#outlet
      if (waitMs > 0 || sent++ === MAX_AT_ONCE) return this.#wait(Math.max(1, waitMs))
      this.#orders.delete(peer)
      this.#sendNext(peer, order)
      if (order.next !== undefined) this.#orders.set(peer, order) // behind the others
    }
  }

  #wait(ms: number): void {
    this.#isWaiting = true
    this.#env.setTimer(ms, this.#timer, 0)
  }

  #sendNext(peer: PeerId, order: Order): void {
    const records = order.next ?? []
    order.next = order.portions.next().value ?? undefined
    const [number, isLast] = [order.sent++, order.next === undefined]
    this.#outlet.send(peer, { tag: STORE_TAGS.portion, turn: order.turn, records, number, isLast })
  }
}
