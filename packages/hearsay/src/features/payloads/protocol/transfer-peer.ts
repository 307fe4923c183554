import { PartSet } from './part-set.ts'

/** The state of one peer in a transfer. */
export class TransferPeer {
  readonly has: PartSet
  /** Parts requested from the peer and not received yet. */
  readonly requested: Set<number> = new Set()
  /** The number of corrupt parts that the peer has sent. */
  corruptParts = 0
  /** The number of consecutive request timeouts. */
  stalls = 0
  /** When the stall timeout last restarted. */
  #since = 0

  constructor(parts: number) {
    this.has = new PartSet(parts)
  }

  request(part: number, now: number): void {
    if (this.requested.size === 0) this.#since = now
    this.requested.add(part)
  }

  /** Records a received part. Returns whether it had been requested. */
  receive(part: number, now: number): boolean {
    this.#since = now
    return this.requested.delete(part)
  }

  /**
   * Returns whether the requests to this peer have timed out. The timeout doubles after each stall, to give slow peers
   * more time.
   */
  isStalled(now: number, timeoutMs: number): boolean {
    return this.requested.size > 0 && now - this.#since > timeoutMs * (1 << Math.min(this.stalls, MAX_DOUBLINGS))
  }
}

const MAX_DOUBLINGS = 4
