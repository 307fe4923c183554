import type { Host } from '../../host/host.ts'

/**
 * The minimum time for which a moving key admits requests, or refuses them (see {@link Loans}). It must exceed one
 * network round trip, so that a redirected request arrives while the key still admits it.
 */
const MIN_PHASE_MS = 100

/** A key that must move to a new owner, but still has running handlers on this node. */
interface Loan {
  readonly startedAt: number
  readonly endsAt: number
  /**
   * Whether the key currently admits new requests, and until when. Undefined until the key's new owner first asks this
   * node to serve a request.
   */
  phase?: { readonly isOpen: boolean; readonly endsAt: number }
}

/**
 * Breaks a deadlock during handoffs. A key cannot move until its handler finishes, but the handler may be waiting for
 * another key that is also moving. The old owner therefore "lends" a moving key: it admits more requests, which is safe
 * because no other node serves the key yet. A busy key that always admitted requests would never move, so each key
 * alternates between open and closed phases of random length. During a closed phase, the key's handlers can finish and
 * the key can move.
 */
export class Loans {
  readonly #host: Pick<Host, 'now' | 'random'>
  readonly #loans = new Map<string, Loan>()

  constructor(host: Pick<Host, 'now' | 'random'>) {
    this.#host = host
  }

  /** Lets a moving key admit more requests during the next `durationMs`, if its new owner asks for that. */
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
   * Called when the new owner of `key` has a waiting request. Returns true if this node is willing to serve that
   * request.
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
