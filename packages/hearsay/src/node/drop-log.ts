import type { NodeWarning } from './api.ts'

/** Counts dropped input by error code and reports each drop as a warning. */
export class DropLog {
  readonly #counts = new Map<string, number>()
  readonly #warn: (warning: NodeWarning) => void

  constructor(warn: (warning: NodeWarning) => void) {
    this.#warn = warn
  }

  get counts(): Readonly<Record<string, number>> {
    return Object.fromEntries(this.#counts)
  }

  /** @param peer - The sender's host, without a port. */
  drop(code: string, message: string, peer: string): void {
    this.#counts.set(code, (this.#counts.get(code) ?? 0) + 1)
    this.#warn({ code, message, peer })
  }
}
