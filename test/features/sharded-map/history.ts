/** The configuration of a run. */
export interface MapSetup {
  readonly backups: number
  readonly requireQuorum: boolean
  readonly hasDisks?: boolean
}

/** An operation on a key. All values are numbers. */
export type Input =
  | { readonly type: 'get' | 'delete' }
  | {
      readonly type: 'set'
      readonly value: number
      readonly ttlMs?: number
      readonly if?: 'absent' | 'present' | number
    }
  | { readonly type: 'increment'; readonly ttlMs?: number }
  | { readonly type: 'expire'; readonly ttlMs: number }

/** One call of a client. It has no end if the client was killed first. */
export interface Operation {
  readonly client: number
  readonly key: string
  readonly input: Input
  readonly start: number
  end?: number
  /** A value for `get` and `increment`, and otherwise whether the key was changed. */
  output?: number | boolean | undefined
  code?: string
  /** The version that a map's `get` has returned. */
  version?: number | undefined
  /** The `get` whose version is the condition of this operation. */
  readonly read?: Operation | undefined
}

/** The life of one process. */
export interface Member {
  readonly startedAt: number
  /** Never set on a member that keeps no keys. */
  readyAt?: number
  /** When it began to leave, or was killed. */
  endedAt?: number
  exitedAt?: number
  /** How it ended. `reported` is a leave that could not hand everything over. */
  end?: 'left' | 'reported' | 'killed'
}

/** An action of the harness, from its start until the members had recovered. */
export interface Fault {
  /** With `delay`, the members stay connected. With `minority`, some member has no quorum. With `no disk`, no running host can store. */
  readonly kind: 'crash' | 'pause' | 'partition' | 'minority' | 'delay' | 'reset' | 'no disk'
  /** The member that crashed or paused. */
  readonly client?: number
  /** The member that `client` could not reach, if a partition has separated the two for all of the time. */
  readonly peer?: number
  readonly from: number
  readonly to: number
}

/** The time in which one side of a partition has served all keys by itself. */
export interface Side {
  readonly clients: readonly number[]
  readonly from: number
  readonly to: number
}

/** The operations of one map's clients, and their results. */
export class MapHistory {
  readonly setup: MapSetup
  readonly operations: Operation[] = []
  readonly members: Member[] = []
  /** The operations that have not ended. */
  readonly running: Set<Operation> = new Set()
  readonly sides: Side[] = []
  /** The times of the `loss` events. */
  readonly losses: number[] = []

  constructor(setup: MapSetup) {
    this.setup = setup
  }
}
