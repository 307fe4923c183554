import type { SimNode, Simulation, Swim } from 'hearsay/unstable'

/** A simulated cluster whose member tables can be read. */
export interface ObservedCluster {
  readonly sim: Simulation
  /** The failure detector of the latest process on each machine. */
  readonly layers: readonly { readonly swim: Swim }[]
}

/** Options for {@link AgreementChecker}. */
export interface AgreementOptions {
  /** Returns true if the node's membership view is known to be correct and need not be checked. */
  readonly canSkip?: (node: SimNode) => boolean
  /** The names of the members that have been replaced. They no longer run on any machine. */
  readonly replaced?: readonly string[]
}

/**
 * A member whose status is checked. A current member is given as a `SimNode`. A member that has been replaced is given
 * by name.
 */
type Subject = SimNode | string

/** Checks whether every running node has a correct view of which nodes are alive. */
export class AgreementChecker {
  readonly #cluster: ObservedCluster
  readonly #options: AgreementOptions
  /**
   * The last mismatch found: a node, and the member that it was wrong about. The next check starts with this pair,
   * because the mismatch probably still exists.
   */
  #last: readonly [SimNode, Subject] | undefined

  constructor(cluster: ObservedCluster, options: AgreementOptions = {}) {
    this.#cluster = cluster
    this.#options = options
  }

  isReached(): boolean {
    if (this.#last !== undefined && this.#hasWrongView(...this.#last)) return false
    this.#last = this.#pairs().next().value ?? undefined
    return this.#last === undefined
  }

  /** Describes every incorrect view. */
  disagreements(): string[] {
    return [...this.#pairs()].map(([node, other]) => {
      const view = `${this.#nameOf(node)} sees ${this.#nameOf(other)} as ${this.#seenBy(node, other)}`
      return `${view}, but it is ${stateOf(other)}`
    })
  }

  *#pairs(): Generator<readonly [SimNode, Subject], undefined> {
    const { canSkip, replaced = [] } = this.#options
    const { nodes } = this.#cluster.sim
    const others = [...nodes.filter((node) => canSkip?.(node) !== true), ...replaced]
    for (const node of nodes) {
      for (const other of others) if (this.#hasWrongView(node, other)) yield [node, other]
    }
    return undefined
  }

  #hasWrongView(node: SimNode, other: Subject): boolean {
    if (node.state !== 'up') return false
    const seen = this.#seenBy(node, other)
    return (seen === 'alive' || seen === 'suspect') !== (stateOf(other) === 'up')
  }

  #seenBy(node: SimNode, other: Subject): string {
    return this.#cluster.layers[node.index]?.swim.find(this.#nameOf(other))?.state ?? 'unknown'
  }

  #nameOf(subject: Subject): string {
    return typeof subject === 'string' ? subject : (this.#cluster.layers[subject.index]?.swim.node ?? '')
  }
}

function stateOf(subject: Subject): string {
  return typeof subject === 'string' ? 'replaced' : subject.state
}
