import type { Host } from '../../host/host.ts'

/**
 * The minimum time for which a lent key stays open or closed (see {@link Loans}). It must exceed one network round
 * trip, so that a redirected request arrives while the key is still open.
 */
const MIN_PHASE_MS = 100

/** Tracks a key whose move to a new owner is delayed, because handlers for the key are still running on this node. */
interface Loan {
  readonly startedAt: number
  readonly endsAt: number
  /**
   * The current phase of the loan. This node accepts new requests for the key only while `isOpen` is true. There is no
   * phase until the new owner first asks this node to serve a request.
   */
  phase?: { readonly isOpen: boolean; readonly endsAt: number }
}

/**
 * Breaks a deadlock during handoffs. A key cannot move until its handler finishes, but the handler may be waiting for
 * another key that is also moving. The old owner therefore "lends" a moving key: it keeps accepting requests for the
 * key. This is safe because no other node serves the key yet. But a busy key that always accepts requests would never
 * move. So each key is open (accepts requests) for a random period, and then closed for another. While the key is
 * closed, its handlers can finish and the key can move.
 */
export class Loans {
  readonly #host: Pick<Host, 'now' | 'random'>
  readonly #loans = new Map<string, Loan>()

  constructor(host: Pick<Host, 'now' | 'random'>) {
    this.#host = host
  }

  /**
   * Starts a loan of a key that is moving to a new owner. For the next `durationMs`, the new owner can ask this node to
   * serve the key's requests.
   */
  start(key: string, durationMs: number): void {
    const startedAt = this.#host.now()
    this.#loans.set(key, { startedAt, endsAt: startedAt + durationMs })
  }

  end(key: string): void {
    this.#loans.delete(key)
  }

  endAll(): void {
    this.#loans.clear()
  }

  /**
   * Returns whether this node will serve a request for a lent key. The key's new owner asks when it has such a request
   * waiting.
   */
  ask(key: string): boolean {
    const loan = this.#loans.get(key)
    const now = this.#host.now()
    if (loan !== undefined && now >= (loan.phase?.endsAt ?? 0)) {
      const durationMs = MIN_PHASE_MS + ((now - loan.startedAt) * this.#host.random()) / 0x1_0000_0000
      loan.phase = { isOpen: loan.phase?.isOpen !== true, endsAt: now + durationMs }
    }
    return this.isOpen(key)
  }

  isOpen(key: string): boolean {
    const { phase, endsAt = 0 } = this.#loans.get(key) ?? {}
    return phase?.isOpen === true && this.#host.now() < Math.min(endsAt, phase.endsAt)
  }
}
