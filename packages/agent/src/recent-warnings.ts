import type { HearsayNode, NodeWarning } from 'hearsay'
import { WarningRateLimiter } from 'hearsay-common'

/** A warning with its time, in milliseconds since the Unix epoch. */
export interface RecentWarning extends NodeWarning {
  readonly at: number
}

const MAX_WARNINGS = 20
const MAX_AGE_MS = 600_000

/** Keeps the last 20 warnings from the node and the agent, for ten minutes each. */
export class RecentWarnings {
  readonly #rateLimiter = new WarningRateLimiter(Date.now)
  #warnings: readonly RecentWarning[] = []

  constructor(node: HearsayNode) {
    node.on('warning', (warning) => this.#add(warning))
  }

  /** Records a warning from the agent itself. An identical warning is recorded at most once a minute. */
  add(warning: NodeWarning): void {
    if (this.#rateLimiter.allows({ ...warning, peer: warning.message })) this.#add(warning)
  }

  /** The warnings, oldest first. */
  get all(): readonly RecentWarning[] {
    const since = Date.now() - MAX_AGE_MS
    return this.#warnings.filter(({ at }) => at >= since)
  }

  #add(warning: NodeWarning): void {
    this.#warnings = [...this.#warnings, { at: Date.now(), ...warning }].slice(-MAX_WARNINGS)
  }
}
