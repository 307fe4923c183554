import type { StopPolicy } from './population.ts'

/**
 * The median-counter algorithm (Karp, Schindelhauer, Shenker, Vöcking, "Randomized rumor spreading", FOCS 2000, section
 * 3). An informed node goes through the states B-1, B-2, …, then C, then D.
 *
 * - B-m becomes B-(m+1) after a round in which most of the node's peers were in B-m, a later B state, or C. The state
 *   after B-ctrMax is C.
 * - A node in C stays active for ctrMax + 1 more rounds, then enters D and stops.
 * - A node starts in B-1 if it learns the rumor from a node in B. It starts in C if it learns the rumor only from nodes
 *   in C.
 */
export class MedianCounter implements StopPolicy {
  readonly #ctrMax: number
  /**
   * Each node's state, named as in the paper. The value 0 means uninformed. Values from 1 to ctrMax mean state B.
   * `SILENT` means state D. Any other value means state C, and encodes how many rounds the node has spent there.
   */
  readonly #state: Uint8Array
  /** Each node's tally for this round: +1 for each peer in the same or a later state, and -1 for any other peer. */
  readonly #ahead: Int32Array
  /** For each uninformed node, whether it received the rumor from a node in state B. */
  readonly #informedByB: Uint8Array
  /** Whether the first round has ended. Nodes that are activated during the first round start in state B-1. */
  #hasBegun = false

  constructor(ctrMax: number, nodes: number) {
    this.#ctrMax = ctrMax
    this.#state = new Uint8Array(nodes)
    this.#ahead = new Int32Array(nodes)
    this.#informedByB = new Uint8Array(nodes)
  }

  sent(from: number, to: number): void {
    const own = this.#state[from] as number
    const other = this.#state[to] as number
    if (own > this.#ctrMax) return
    if (other === 0) this.#informedByB[to] = 1
    const isAhead = other >= own && other !== SILENT
    this.#ahead[from] = (this.#ahead[from] as number) + (isAhead ? 1 : -1)
  }

  activate(node: number): void {
    this.#state[node] = this.#informedByB[node] === 1 || !this.#hasBegun ? 1 : this.#ctrMax + 1
  }

  staysActive(node: number): boolean {
    this.#hasBegun = true
    const state = this.#state[node] as number
    const rises = state > this.#ctrMax || (this.#ahead[node] as number) > 0
    this.#ahead[node] = 0
    if (!rises) return true
    const isSilent = state > 2 * this.#ctrMax
    this.#state[node] = isSilent ? SILENT : state + 1
    return !isSilent
  }
}

const SILENT = 255
