import { randomInt } from 'hearsay-common'

/** The direction in which a call transfers the update: from the caller, to the caller, or both. */
export type Calls = 'push' | 'pull' | 'push-pull'

/** Options for {@link SynchronousSpread}. */
export interface SpreadOptions {
  readonly n: number
  readonly calls: Calls
  /** The number of peers that each member calls per round. Default: 1. */
  readonly fanout?: number
  /** The number of members that are informed at the start. Default: 1. */
  readonly informed?: number
  /** A source of uniform 32-bit integers. */
  readonly random: () => number
  /** Fills `out` with the peers that member `self` should call. Default: uniformly random peers. */
  readonly choose?: (self: number, out: number[]) => void
}

/**
 * Spreads one update among n members in synchronous rounds, as in the theory of rumor spreading (Demers et al. 1987,
 * section 1.3; Karp et al. 2000). A member that receives the update cannot pass it on until the next round.
 */
export class SynchronousSpread {
  /** The number of informed members. */
  informed: number
  /**
   * How many times the update was sent. Counts every push by an informed member, including redundant pushes. Also
   * counts every pull response that carries the update.
   */
  messages = 0
  round = 0
  readonly #informedIn: Int32Array
  readonly #options: SpreadOptions
  readonly #called: number[]

  constructor(options: SpreadOptions) {
    this.#options = options
    this.informed = options.informed ?? 1
    this.#informedIn = new Int32Array(options.n).fill(NEVER)
    this.#informedIn.fill(0, 0, this.informed)
    this.#called = new Array<number>(options.fanout ?? 1).fill(0)
  }

  /** Runs one round. */
  step(): void {
    this.round++
    const { n, calls } = this.#options
    for (let self = 0; self < n; self++) {
      const isInformed = this.#wasInformed(self)
      if (calls === (isInformed ? 'pull' : 'push')) continue // its calls could not transfer anything
      this.#choose(self)
      for (const other of this.#called) this.#call(self, other, isInformed)
    }
  }

  /** Runs until every member is informed or `maxRounds` is reached, and returns the total number of rounds. */
  runToEnd(maxRounds: number = Number.POSITIVE_INFINITY): number {
    while (this.informed < this.#options.n && this.round < maxRounds) this.step()
    return this.round
  }

  #call(self: number, other: number, isInformed: boolean): void {
    if (isInformed) this.#transmit(other)
    else if (this.#wasInformed(other) && this.#options.calls !== 'push') this.#transmit(self)
  }

  #transmit(member: number): void {
    this.messages++
    if (this.#informedIn[member] !== NEVER) return
    this.#informedIn[member] = this.round
    this.informed++
  }

  #wasInformed(member: number): boolean {
    const informedIn = this.#informedIn[member] as number
    return informedIn !== NEVER && informedIn < this.round
  }

  #choose(self: number): void {
    const { choose, n, random } = this.#options
    if (choose === undefined) chooseOthers(random, n, self, this.#called)
    else choose(self, this.#called)
  }
}

const NEVER = -1

/** Fills `out` with distinct random members of 0 … n − 1, excluding `self`. `n` must be greater than `out.length`. */
export function chooseOthers(random: () => number, n: number, self: number, out: number[]): void {
  for (let i = 0; i < out.length; i++) {
    for (;;) {
      const sampled = randomInt(random, n - 1)
      const other = sampled < self ? sampled : sampled + 1
      if (isNew(out, i, other)) {
        out[i] = other
        break
      }
    }
  }
}

/** Returns whether `candidate` has not been chosen yet. Fan-outs are small, so a linear scan is faster than a set. */
function isNew(chosen: readonly number[], count: number, candidate: number): boolean {
  for (let i = 0; i < count; i++) if (chosen[i] === candidate) return false
  return true
}
