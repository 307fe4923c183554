import type { Contents, Reading, Update } from './ledger.ts'

/** Some writes, and the call that makes them. */
export interface Operation {
  readonly updates: readonly Update[]
  /** The number of replicas that the call waits for. Default: 1. */
  readonly replicas?: number
  run(): unknown
}

/** What an operation is chosen from. */
export interface Choice {
  readonly contents: Contents
  readonly random: () => number
  /** Returns a value that no other write has. */
  readonly unique: () => string
  /** The number of earlier writes to this object, on all nodes. */
  readonly count: number
}

/** One node's replica of a store or CRDT, in the form that the ledger can follow. */
export interface Replica {
  readonly name: string
  ready(): Promise<void>
  read(): Reading
  /** Returns a random operation, or undefined if none is possible. */
  choose(choice: Choice): Operation | undefined
  /** Resolves when the operations so far are committed, unless they wait for that themselves. */
  flush?(): Promise<void>
  /** Restores some quarantined values, and discards the others. */
  emptyQuarantine?(restored: readonly Update[]): Operation
}
