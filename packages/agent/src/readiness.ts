import type { HearsayNode } from '../../hearsay/src/node/hearsay-node.ts'

/** Whether an agent is to be sent work. */
export class Readiness {
  readonly #node: HearsayNode
  #hasJoined = false
  #isLeaving = false

  constructor(node: HearsayNode) {
    this.#node = node
    void node.ready.then(() => (this.#hasJoined = true))
  }

  /** Why it is not ready; undefined if it is. */
  get obstacle(): string | undefined {
    if (this.#node.isClosed) return 'the agent has ended'
    if (this.#isLeaving) return 'the agent is leaving the cluster'
    return this.#hasJoined ? undefined : 'no member that it is to join has answered yet'
  }

  /** It begins to leave, and is not ready any more. */
  leave(): void {
    this.#isLeaving = true
  }
}
