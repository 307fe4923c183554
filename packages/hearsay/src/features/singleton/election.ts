import type { ReadyCheck } from 'hearsay-common/io'
import type { Member } from '../../node/api.ts'
import type { RequestOptions } from '../rpc/index.ts'

/**
 * The right to run a singleton's task. While this node holds the right, no other member starts the task unless this
 * node appears to be dead.
 */
export interface Term {
  readonly fencingToken?: number
  release(): void
}

/** Decides which member runs a singleton. */
export interface Election {
  readonly requiresQuorum?: boolean
  /** Whether {@link claim} can succeed now. */
  readonly isCandidate: boolean
  /** Whether the task may continue on this node. */
  readonly isOwner: boolean
  /** Registers the listener that is called when `isCandidate` or `isOwner` changes. */
  onChange(listener: () => void): void
  /**
   * Claims ownership again if this node's claim was lost. Called after each `onChange` notification while the task
   * runs.
   */
  reassert?(): void
  /** Returns the readiness condition for the singleton's `ready()`. */
  readyCheck(): ReadyCheck
  claim(): Promise<Term | undefined>
  owner(): Member | undefined
  /** Gives up ownership of the singleton. Resolves to whether the current {@link Term} was released in time. */
  close(options: RequestOptions): Promise<boolean>
  /** Ends all activity at once. */
  stop?(): void
}
