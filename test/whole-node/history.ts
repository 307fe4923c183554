import type { Fault } from './plan.ts'

/** The name under which broadcasts are recorded, as a topic. */
export const BROADCASTS = ''

/** A member, as an event or `node.members()` reported it. */
export interface SeenMember {
  readonly name: string
  readonly instance: string | undefined
  readonly address: string
  readonly status: string
  readonly tags: Readonly<Record<string, string>>
}

export interface MemberEvent {
  readonly type: 'join' | 'leave' | 'fail' | 'update' | 'reap'
  readonly member: SeenMember
  readonly at: number
}

/** The arrival of a user event or query. Its payload starts with its index in the history. */
export interface Arrival {
  readonly id: number
  readonly at: number
}

export interface Gap {
  readonly reason: string
  readonly from: string | undefined
  readonly missed: number | undefined
  readonly sequence: number | undefined
}

/** What a subscriber got. */
export type Received = { readonly at: number } & (
  | { readonly message: Published; readonly gap?: undefined }
  | { readonly gap: Gap; readonly message?: undefined }
)

export interface Subscription {
  readonly process: Process
  readonly topic: string
  readonly order: 'sender' | 'causal' | 'none'
  /** The overflow policy of a subscriber that reads slowly from an iterator. Undefined for a listener. */
  readonly overflow: 'drop' | 'block' | undefined
  readonly at: number
  /** The id of the first message that was published after it began. */
  readonly firstId: number
  readonly received: Received[]
}

export interface Published {
  readonly id: number
  readonly process: Process
  readonly topic: string
  /** When `publish()` was called. */
  readonly at: number
  /** How many items the publisher's own subscription to the topic had received by then. */
  readonly seen: number
  /** When `publish()` resolved. */
  resolvedAt: number | undefined
  /** From the result of `publish()`, or from a delivery if that came first. */
  sequence: number | undefined
}

/** What a process reported when the cluster was last inspected. */
export interface View {
  readonly isClosed: boolean
  readonly members: readonly SeenMember[]
  readonly replicas: Replicas | undefined
}

export interface Replicas {
  readonly store: Readonly<Record<string, string>>
  readonly counter: number
  readonly set: readonly string[]
}

/** One node, from its start to its end. */
export interface Process {
  readonly name: string
  readonly instance: string
  readonly address: string
  readonly startedAt: number
  /** The process whose snapshot this one started from. */
  readonly predecessor: Process | undefined
  readonly memberEvents: MemberEvent[]
  readonly userEvents: Arrival[]
  readonly queries: Arrival[]
  /** What it added to the replicated set. It incremented the replicated counter for each. */
  readonly added: string[]
  /** Its `version` tag, which only increases. */
  version: number
  /** When the cluster first recovered from a round with this process in it. */
  settledAt: number | undefined
  /** For a graceful leave, `at` is when `leave()` was called. */
  end: { readonly how: 'crash' | 'power cut' | 'leave'; readonly at: number } | undefined
  view: View | undefined
}

/** A call that returned a promise. */
export interface Call {
  readonly process: Process
  readonly name: string
  readonly at: number
  isSettled: boolean
}

export interface Round {
  readonly faults: readonly Fault[]
  readonly startedAt: number
  /** When the last fault ended. */
  healedAt: number | undefined
  /** Whether some nodes had no way to find each other, and had to be joined by hand. */
  neededOperator: boolean
}

/** Everything that the applications did and saw, in virtual time. The checkers read nothing else. */
export class History {
  readonly rounds: Round[] = []
  readonly processes: Process[] = []
  readonly subscriptions: Subscription[] = []
  readonly published: Published[] = []
  readonly userEvents: { readonly ltime: number; readonly at: number }[] = []
  readonly queries: { readonly only: string | undefined; readonly responders: string[] }[] = []
  /** The values that were written to each key of the store. */
  readonly writes: Map<string, Set<string>> = new Map()
  readonly calls: Call[] = []
  readonly errors: { readonly process: Process; readonly text: string }[] = []

  /** The processes that no fault has ended. */
  get live(): Process[] {
    return this.processes.filter(({ end }) => end === undefined)
  }

  /** Returns the round that was in progress at a time. */
  roundAt(at: number): Round {
    return this.rounds.findLast(({ startedAt }) => startedAt <= at) as Round
  }
}

/** Formats a virtual time or duration. */
export function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(3)} s`
}
