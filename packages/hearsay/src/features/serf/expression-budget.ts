const MAX_STATES = 1000
const MAX_STEPS = 8_000_000
const GOSSIP_STEPS_PER_SECOND = 4_000_000
/** What each message may spend after the second's steps are used up, so that ordinary filters still work. */
const MIN_GOSSIP_STEPS = 10_000

/**
 * Limits the regular expressions of one request to 1,000 states and 8 million steps in total. A step is one visit of a
 * state, and is counted while the matcher runs.
 *
 * @example
 * const budget = new ExpressionBudget()
 * const filters = ['^web-', '^db-'].map((expression) => compileExpression(expression, budget))
 */
export class ExpressionBudget {
  #states = MAX_STATES
  #steps = MAX_STEPS
  #second: number | undefined

  /** Counts the states of an expression. @throws {RangeError} If there are too many. */
  addStates(count: number): void {
    this.#states -= count
    if (this.#states < 0)
      throw new RangeError(`expressions are limited to ${MAX_STATES} states in total: use fewer repetitions`)
  }

  /** Counts work. @throws {RangeError} If the steps are used up. */
  spend(steps: number): void {
    this.#steps -= steps
    if (this.#steps < 0)
      throw new RangeError('the filter is too expensive to evaluate: use fewer or simpler regular expressions')
  }

  /** Restores the steps, for a caller that yields to the event loop between items. */
  nextItem(): void {
    this.#steps = MAX_STEPS
  }

  /** Prepares for a gossiped filter. One packet can hold hundreds, so those of each second share 4 million steps. */
  nextMessage(nowMs: number): this {
    const second = Math.floor(nowMs / 1000)
    this.#steps = second === this.#second ? Math.max(this.#steps, MIN_GOSSIP_STEPS) : GOSSIP_STEPS_PER_SECOND
    this.#states = MAX_STATES
    this.#second = second
    return this
  }
}
