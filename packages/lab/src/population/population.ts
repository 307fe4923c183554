/** Decides when a node stops spreading the rumor. The decision is made once per round, based on the node's contacts. */
export interface StopPolicy {
  /** Records that `from` sent the rumor to `to`. `isNeeded` is true if the rumor was new to the receiver. */
  sent(from: number, to: number, isNeeded: boolean): void
  /** Called when a node has been informed. The node becomes active in the next round. */
  activate(node: number): void
  /** Called at the end of a round. Returns whether an active node stays active. */
  staysActive(node: number): boolean
}

/** Uses typed arrays to track which nodes are informed and which are active (still spreading the rumor). */
export class Population {
  readonly nodes: number
  informed = 0
  activeCount = 0
  /** The active nodes, in no particular order. */
  readonly activeNodes: Int32Array
  readonly #active: Uint8Array
  readonly #informedAt: Int32Array
  readonly #fresh: Int32Array
  #freshCount = 0

  constructor(nodes: number) {
    this.nodes = nodes
    this.activeNodes = new Int32Array(nodes)
    this.#active = new Uint8Array(nodes)
    this.#informedAt = new Int32Array(nodes).fill(NEVER)
    this.#fresh = new Int32Array(nodes)
  }

  /** Returns whether the node was informed at the start of the round. */
  wasInformed(node: number, round: number): boolean {
    return (this.#informedAt[node] as number) < round
  }

  /** Returns whether the node is active in this round. */
  isActive(node: number): boolean {
    return this.#active[node] === 1
  }

  /** Informs a node. Has no effect if it is already informed. */
  inform(node: number, round: number): void {
    if (this.#informedAt[node] !== NEVER) return
    this.#informedAt[node] = round
    this.#fresh[this.#freshCount++] = node
  }

  /** Ends a round: applies the stop policy to the active nodes, then activates the newly informed ones. */
  endRound(stopPolicy: StopPolicy): void {
    let kept = 0
    for (let i = 0; i < this.activeCount; i++) {
      const node = this.activeNodes[i] as number
      if (stopPolicy.staysActive(node)) this.activeNodes[kept++] = node
      else this.#active[node] = 0
    }
    this.activeCount = kept
    this.#activateInformed(stopPolicy)
  }

  #activateInformed(stopPolicy: StopPolicy): void {
    for (let i = 0; i < this.#freshCount; i++) {
      const node = this.#fresh[i] as number
      this.#active[node] = 1
      this.activeNodes[this.activeCount++] = node
      stopPolicy.activate(node)
    }
    this.informed += this.#freshCount
    this.#freshCount = 0
  }
}

const NEVER = 0x7fffffff
