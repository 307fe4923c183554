import type { NodeWarning } from '../../hearsay/src/node/api.ts'
import type { HearsayNode } from '../../hearsay/src/node/hearsay-node.ts'
import { WarningGate } from '../../hearsay/src/node/warning-gate.ts'

/** A warning, and when it came, ms since 1970. */
export interface RecentWarning extends NodeWarning {
  readonly at: number
}

const MOST = 20
const RECENT_MS = 600_000

/** What a node and its agent have warned of in the last ten minutes: the last 20. */
export class RecentWarnings {
  readonly #gate = new WarningGate(Date.now)
  #warnings: readonly RecentWarning[] = []

  constructor(node: HearsayNode) {
    node.on('warning', (warning) => this.#add(warning))
  }

  /** One of the agent's own; the same counts once a minute, as the node's do. */
  add(warning: NodeWarning): void {
    if (this.#gate.passes({ ...warning, peer: warning.message })) this.#add(warning)
  }

  /** The latest comes last. */
  get all(): readonly RecentWarning[] {
    const since = Date.now() - RECENT_MS
    return this.#warnings.filter(({ at }) => at >= since)
  }

  #add(warning: NodeWarning): void {
    this.#warnings = [...this.#warnings, { at: Date.now(), ...warning }].slice(-MOST)
  }
}
