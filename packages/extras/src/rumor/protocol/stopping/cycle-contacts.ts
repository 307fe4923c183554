/** Records whether a rumor was new to the peers that were contacted in one cycle. */
export class CycleContacts {
  #seen: 'none' | 'redundant' | 'needed' = 'none'

  add(isNeeded: boolean): void {
    if (isNeeded) this.#seen = 'needed'
    else if (this.#seen === 'none') this.#seen = 'redundant'
  }

  /**
   * Returns the result of this cycle's contacts, and then resets it. The result is `'needed'` if any contacted peer
   * needed the rumor.
   */
  take(): 'none' | 'redundant' | 'needed' {
    const seen = this.#seen
    this.#seen = 'none'
    return seen
  }
}
