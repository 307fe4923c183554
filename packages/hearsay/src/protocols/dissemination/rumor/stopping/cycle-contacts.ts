/** Summarizes one cycle's contacts for a rumor. */
export class CycleContacts {
  #seen: 'none' | 'needless' | 'needed' = 'none'

  add(isNeeded: boolean): void {
    if (isNeeded) this.#seen = 'needed'
    else if (this.#seen === 'none') this.#seen = 'needless'
  }

  /** Returns the cycle's result, `'needed'` if any peer needed the rumor, and resets it for the next cycle. */
  take(): 'none' | 'needless' | 'needed' {
    const seen = this.#seen
    this.#seen = 'none'
    return seen
  }
}
