import type { HearsayNode } from 'hearsay'

/** Tracks whether the agent is ready to receive traffic. */
export class Readiness {
  readonly #node: HearsayNode
  #hasJoined = false
  #isLeaving = false

  constructor(node: HearsayNode) {
    this.#node = node
    void node.ready.then(() => (this.#hasJoined = true))
  }

  /** The reason the agent is not ready, or undefined if it is ready. */
  get notReadyReason(): string | undefined {
    if (this.#node.isClosed) return 'the agent has stopped'
    if (this.#isLeaving) return 'the agent is leaving the cluster'
    return this.#hasJoined ? undefined : 'no seed has responded yet'
  }

  /** Marks the agent as not ready because it is leaving. */
  leave(): void {
    this.#isLeaving = true
  }
}
