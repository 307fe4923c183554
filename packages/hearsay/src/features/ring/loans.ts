import type { Host } from '../../host/host.ts'

/** The shortest phase. A request needs a round trip to arrive after it was notified that a key is lent. */
const MIN_PHASE_MS = 100

/** A key that has to move, and is still in use. */
interface Loan {
  readonly startedAt: number
  readonly endsAt: number
  /** Undefined until the new owner has asked for the key. */
  phase?: { readonly isOpen: boolean; readonly endsAt: number }
}

/**
 * Breaks the deadlock of handlers that call each other while their keys move: a key waits for its handler, which waits
 * for another key. No other node serves such a key yet, so its old owner can admit more requests. If it always did, a busy
 * key would never move, so each key alternates between open and closed phases of random length. A key that is closed
 * while the keys that it calls are open becomes idle, and moves.
 */
export class Loans {
  readonly #host: Pick<Host, 'now' | 'random'>
  readonly #loans = new Map<string, Loan>()

  constructor(host: Pick<Host, 'now' | 'random'>) {
    this.#host = host
  }

  /** Allows a key to be lent during the next `durationMs`. */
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

  /** Answers the new owner, on which a request waits. Returns whether that request should come here. */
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
