import type { SimNode, Simulation } from 'hearsay/sim'
import { nodeName, type SimStack } from '../cluster/full-node.ts'

/** Checks whether every running node has a correct view of every node's liveness. */
export class AgreementChecker {
  readonly #sim: Simulation
  readonly #canSkip: (node: SimNode) => boolean
  /** The last observer and subject that disagreed. They usually still do, which avoids scanning all pairs. */
  #last: readonly [SimNode, SimNode] | undefined

  /**
   * @param canSkip - Returns whether all views of a node are known to be correct. 10^5 nodes have too many pairs to
   *   scan.
   */
  constructor(sim: Simulation, canSkip: (node: SimNode) => boolean = () => false) {
    this.#sim = sim
    this.#canSkip = canSkip
  }

  isReached(): boolean {
    if (this.#last !== undefined && hasWrongView(...this.#last)) return false
    this.#last = this.#pairs().next().value ?? undefined
    return this.#last === undefined
  }

  /** Describes every incorrect view. */
  disagreements(): string[] {
    return [...this.#pairs()].map(([node, other]) => {
      return `${nodeName(node.index)} sees ${nodeName(other.index)} as ${seenBy(node, other)}, but it is ${other.state}`
    })
  }

  *#pairs(): Generator<readonly [SimNode, SimNode], undefined> {
    const others = this.#sim.nodes.filter((node) => !this.#canSkip(node))
    for (const node of this.#sim.nodes) {
      for (const other of others) if (hasWrongView(node, other)) yield [node, other]
    }
    return undefined
  }
}

function hasWrongView(node: SimNode, other: SimNode): boolean {
  if (node.state !== 'up') return false
  const seen = seenBy(node, other)
  return (seen === 'alive' || seen === 'suspect') !== (other.state === 'up')
}

function seenBy(node: SimNode, other: SimNode): string {
  return (node.layer as SimStack).swim.find(nodeName(other.index))?.state ?? 'unknown'
}
