import type { VirtualNetwork } from '../../../packages/hearsay/src/testing/index.ts'

/** Says whether packets from one machine to another are dropped. A machine is identified by its index. */
export type LinkRule = (from: number, to: number) => boolean

/** Some links that are broken. */
export interface Breakage {
  /** Restores the links, and returns whether any packet was dropped. */
  readonly heal: () => boolean
}

/** The broken links between the machines of a run. */
export class Links {
  readonly #net: VirtualNetwork
  readonly #onChange: () => void
  readonly #rules = new Set<LinkRule>()

  constructor(net: VirtualNetwork, onChange: () => void) {
    this.#net = net
    this.#onChange = onChange
  }

  /** Returns whether packets pass between two machines in both directions. */
  isIntact(a: number, b: number): boolean {
    for (const rule of this.#rules) if (rule(a, b) || rule(b, a)) return false
    return true
  }

  /** Drops the packets that match a rule. The rule also applies to machines that are added later. */
  break(rule: LinkRule): Breakage {
    let hasDropped = false
    const undo = this.#net.simulation.network.addRule((from, to) => {
      if (!rule(from, to)) return 'pass'
      hasDropped = true
      return 'drop'
    })
    const own: LinkRule = (from, to) => rule(from, to)
    this.#rules.add(own)
    this.#onChange()
    return {
      heal: () => {
        undo()
        this.#rules.delete(own)
        this.#onChange()
        return hasDropped
      },
    }
  }
}
