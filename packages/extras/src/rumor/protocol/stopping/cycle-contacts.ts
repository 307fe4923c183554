/** Summarizes one cycle's contacts for a rumor. */
export class CycleContacts {
  #seen: 'none' | 'redundant' | 'needed' = 'none'

  add(isNeeded: boolean): void {
    if (isNeeded) this.#seen = 'needed'
    else if (this.#seen === 'none') this.#seen = 'redundant'
  }

  /** Returns the cycle's result, `'needed'` if any peer needed the rumor, and resets it for the next cycle. */
  take(): 'none' | 'redundant' | 'needed' {
    const seen = this.#seen
    this.#seen = 'none'
    return seen
  }
}
