/** Memory limits shared by all of a node's connections. See docs/internals/wire.md. */
import { invariant } from '../core/invariant.ts'
import { MESSAGE_COST, type Outgoing } from './frames.ts'

/**
 * Each peer may always queue this many bytes in each direction. This keeps small messages flowing when the shared
 * budgets are exhausted.
 */
const ALLOWANCE_BYTES = 128 * 1024
const MAX_RECEIVED_BYTES = 256 * 2 ** 20
const MAX_UNSENT_BYTES = 512 * 2 ** 20

/** One peer's share of a {@link ReceiveBudget}. */
export interface ReceiveAccount {
  /** The bytes that the peer needs beyond `ALLOWANCE_BYTES`. */
  needed: number
  granted: number
  /** Called when the peer is granted the memory that it was waiting for. Reading can then resume. */
  onGranted(): void
}

/**
 * Limits the memory used by messages that are partly received or not yet delivered. If a peer's message does not fit,
 * the node stops reading from that peer until memory is free. A burst of large messages is therefore delayed, not lost.
 */
export class ReceiveBudget {
  /** The accounts that are waiting for memory, oldest first. */
  readonly #waiting = new Set<ReceiveAccount>()
  #granted = 0

  /** Whether any peer is waiting for memory. */
  get isContended(): boolean {
    return this.#waiting.size > 0
  }

  /**
   * Requests `bytes` of memory for a peer. If `account.granted` is still below `account.needed` afterwards, reading
   * from the peer must pause.
   */
  request(account: ReceiveAccount, bytes: number): void {
    account.needed = Math.max(0, bytes - ALLOWANCE_BYTES)
    if (account.needed === 0 && account.granted === 0 && !this.#waiting.has(account)) return
    if (account.needed <= account.granted || (!this.isContended && this.#fits(account))) this.#grant(account)
    else this.#waiting.add(account)
    if (this.isContended) this.#serveWaiting()
  }

  #serveWaiting(): void {
    for (const account of this.#waiting) {
      if (!this.#fits(account)) break
      this.#grant(account)
    }
    // If only waiting peers hold memory, none would ever free any. The one that holds the most may exceed the limit.
    let held = 0
    let largest: ReceiveAccount | undefined
    for (const account of this.#waiting) {
      held += account.granted
      if (largest === undefined || account.granted > largest.granted) largest = account
    }
    if (largest !== undefined && held === this.#granted) this.#grant(largest)
  }

  #fits({ needed, granted }: ReceiveAccount): boolean {
    return this.#granted + needed - granted <= MAX_RECEIVED_BYTES
  }

  #grant(account: ReceiveAccount): void {
    this.#granted += account.needed - account.granted
    account.granted = account.needed
    if (this.#waiting.delete(account)) account.onGranted()
  }
}

/** Limits the memory of unsent messages. A message that is queued for many peers is counted only once. */
export class SendBudget {
  #bytes = 0

  get isUnused(): boolean {
    return this.#bytes === 0
  }

  /**
   * Returns whether there is enough memory to queue a message. `queuedBytes` is the amount that is already queued for
   * the same peer.
   */
  admits(outgoing: Outgoing, queuedBytes: number): boolean {
    const bytes = costOf(outgoing)
    return this.#bytes + bytes <= MAX_UNSENT_BYTES || queuedBytes + bytes <= ALLOWANCE_BYTES
  }

  add(outgoing: Outgoing): void {
    this.#bytes += costOf(outgoing)
    outgoing.queues++
  }

  remove(outgoing: Outgoing): void {
    outgoing.queues--
    this.#bytes -= costOf(outgoing)
    invariant(outgoing.queues >= 0 && this.#bytes >= 0, 'a message leaves each send queue once')
  }
}

/**
 * Returns how much of the send budget a message uses when it is added to a queue. A message can be in several queues,
 * but its size is charged only once.
 */
function costOf({ size, queues }: Outgoing): number {
  return MESSAGE_COST + (queues === 0 ? size : 0)
}
