import type { AgentNode } from './options.ts'

/** How long a request waits for a starting agent to receive the catalog. */
export const READY_TIMEOUT_MS = 6000

/** Tracks whether the agent is ready to receive traffic. */
export class Readiness {
  readonly #node: AgentNode
  #hasJoined = false
  #isLeaving = false

  constructor(node: AgentNode) {
    this.#node = node
    node.ready({ timeoutMs: Infinity }).then(
      () => (this.#hasJoined = true),
      () => {},
    )
  }

  /** The reason the agent is not ready, or undefined if it is ready. */
  get notReadyReason(): string | undefined {
    if (this.#node.isClosed) return 'the agent has stopped'
    if (this.#isLeaving) return 'the agent is leaving the cluster'
    if (this.#node.findings().some(({ code }) => code === 'ERR_LOCKED_OUT'))
      return "the cluster refuses the agent's key"
    if (!this.#hasJoined) return 'the agent has not joined its cluster yet'
    if (this.#node.partition?.isReady === false) return 'the agent has no vote yet'
    return this.#node.catalog.isReady ? undefined : 'the catalog has not been received yet'
  }

  /** Marks the agent as not ready because it is leaving. */
  leave(): void {
    this.#isLeaving = true
  }
}
