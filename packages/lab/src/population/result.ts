/** The messages sent in one run. */
export interface SpreadMessages {
  /** The number of rumors pushed, including redundant and lost ones. */
  readonly pushes: number
  /** Pull requests, whether or not they got a response. */
  readonly pulls: number
  /** The number of rumors sent in response to pulls. With the `all-informed` rule, only uninformed nodes pull. */
  readonly responses: number
}

/** The result of spreading a rumor. */
export interface SpreadResult {
  /** The number of rounds until all nodes were informed, all nodes had stopped, or `maxRounds` was reached. */
  readonly rounds: number
  /** The number of informed nodes after each round. Index 0 is the initial state. */
  readonly informedByRound: readonly number[]
  readonly messages: SpreadMessages
  /** The fraction of nodes that know the rumor at the end. */
  readonly coverage: number
  /**
   * The fraction of nodes that were never informed. Equals `1 - coverage`, but is computed without loss of precision.
   */
  readonly residue: number
  /**
   * The mean round in which a node was informed (Demers' t_ave), not counting the initially informed nodes. It is 0 if
   * the rumor reached no other node.
   */
  readonly tAve: number
  /** The last round in which a new node was informed. Demers et al. call it t_last. */
  readonly tLast: number
}

/** Builds a {@link SpreadResult} round by round. */
export class SpreadRecorder {
  pushes = 0
  pulls = 0
  responses = 0
  readonly #nodes: number
  readonly #informedByRound: number[]

  constructor(nodes: number, informed: number) {
    this.#nodes = nodes
    this.#informedByRound = [informed]
  }

  /** Records the end of a round. */
  round(informed: number): void {
    this.#informedByRound.push(informed)
  }

  /** The number of completed rounds. */
  get rounds(): number {
    return this.#informedByRound.length - 1
  }

  result(): SpreadResult {
    const curve = this.#informedByRound
    const informed = curve.at(-1) as number
    return {
      rounds: this.rounds,
      informedByRound: curve,
      messages: { pushes: this.pushes, pulls: this.pulls, responses: this.responses },
      coverage: informed / this.#nodes,
      residue: (this.#nodes - informed) / this.#nodes,
      ...receiptTimes(curve),
    }
  }
}

function receiptTimes(curve: readonly number[]): { tAve: number; tLast: number } {
  let newlyInformed = 0
  let weighted = 0
  let tLast = 0
  for (let round = 1; round < curve.length; round++) {
    const fresh = (curve[round] as number) - (curve[round - 1] as number)
    newlyInformed += fresh
    weighted += fresh * round
    if (fresh > 0) tLast = round
  }
  return { tAve: newlyInformed === 0 ? 0 : weighted / newlyInformed, tLast }
}
