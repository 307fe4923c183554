/** Records whether the peers contacted in one cycle needed a rumor. */
export class CycleContacts {
  #seen: 'none' | 'redundant' | 'needed' = 'none'

  add(isNeeded: boolean): void {
    if (isNeeded) this.#seen = 'needed'
    else if (this.#seen === 'none') this.#seen = 'redundant'
  }

  /**
   * Returns what was recorded in this cycle, and clears the record. The result is `'needed'` if any contacted peer
   * needed the rumor.
   */
  take(): 'none' | 'redundant' | 'needed' {
    const seen = this.#seen
    this.#seen = 'none'
    return seen
  }
}
