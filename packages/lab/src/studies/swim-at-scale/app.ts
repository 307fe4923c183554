import type { HearsayNode, Member } from 'hearsay'

/** A failure that this node has reported. */
export interface Failure {
  readonly member: string
  /** The time of the report, in milliseconds on the log's clock. */
  readonly at: number
  /** Whether the same process later returned to the cluster, which proves that it had not crashed. */
  isFalsePositive: boolean
}

const MAX_FAILURES = 10_000

/**
 * Records the member failures that a node reports, and detects false positives. A restart changes a member's
 * `instance`, so a report was false if the member returns with the same `instance`. Use this class in production to see
 * whether the `swim` settings are too aggressive.
 */
export class FailureLog {
  /** The latest failures, oldest first. */
  readonly failures: Failure[] = []
  readonly #open = new Map<string, { readonly instance: Member['instance']; readonly failure: Failure }>()

  /** @param clock - Gives the time in milliseconds, such as `{ get now() { return performance.now() } }`. */
  constructor(node: HearsayNode, clock: { readonly now: number }) {
    node.on('fail', ({ name, instance }) => {
      const failure = { member: name, at: clock.now, isFalsePositive: false }
      this.#open.set(name, { instance, failure })
      if (this.failures.push(failure) > MAX_FAILURES) this.failures.shift()
    })
    node.on('join', ({ name, instance }) => {
      const open = this.#open.get(name)
      if (open !== undefined && instance !== undefined) open.failure.isFalsePositive = open.instance === instance
      this.#open.delete(name)
    })
    node.on('reap', ({ name }) => this.#open.delete(name))
  }

  /** Returns the failure report about `member`, if that member is still listed as failed. */
  failureOf(member: string): Failure | undefined {
    return this.#open.get(member)?.failure
  }
}
