import { Interest, type StoppingRule } from './interest.ts'

/**
 * The median-counter rule for push-pull (Karp, Schindelhauer, Shenker, Vöcking, "Randomized rumor spreading", FOCS
 * 2000, section 3). A node that knows the rumor moves through the states B-1, B-2, …, C and D. In state D, the node no
 * longer spreads the rumor.
 *
 * - A node advances from B-m to B-(m+1) after a cycle in which most contacted peers were in B-m, a later B state, or C.
 *   The total includes peers that are in D or do not know the rumor. After B-ctrMax, the node advances to C.
 * - C lasts ctrMax + 1 cycles. The paper specifies O(ln ln n).
 * - A node starts in B-1 if it receives the rumor from a node in B. It starts in C if all senders were in C.
 */
export function medianCounterRule(ctrMax: number): StoppingRule {
  return { needsFeedback: false, needsStates: true, begin: () => new MedianInterest(ctrMax) }
}

class MedianInterest extends Interest {
  readonly #ctrMax: number
  /**
   * The rumor's state in the median-counter rule. Values from 1 to `ctrMax` stand for the paper's states B-1, B-2 and
   * so on. Higher values stand for state C.
   */
  #state = 1
  #sawStateB = false
  #heardC = false
  /**
   * A tally of the peers contacted in this cycle: +1 for each peer whose counter is at least `#state`, and -1 for each
   * of the others.
   */
  #ahead = 0
  #hasBegun = false

  constructor(ctrMax: number) {
    super()
    this.#ctrMax = ctrMax
  }

  override get counter(): number {
    if (!this.#hasBegun) this.#begin()
    return this.#state
  }

  override onReceived(counter: number): void {
    if (counter > this.#ctrMax) this.#heardC = true
    else if (counter > 0) this.#sawStateB = true
  }

  override onPeerState(counter: number): void {
    this.#ahead += counter >= this.counter ? 1 : -1
  }

  shouldContinue(): boolean {
    const state = this.counter
    const rises = state > this.#ctrMax || this.#ahead > 0
    this.#ahead = 0
    if (rises) this.#state = state + 1
    return this.#state <= 2 * this.#ctrMax + 1
  }

  #begin(): void {
    this.#hasBegun = true
    if (this.#heardC && !this.#sawStateB) this.#state = this.#ctrMax + 1
  }
}
