import type { PeerId } from '../../../core/env.ts'
import type { Message } from '../../../core/message.ts'
import type { PARTITION_TAGS } from '../../../core/tags.ts'

/** Names one run of a process: 48 random bits. One that starts anew has another. */
export type Life = number

/** Who belongs to the cluster, as its members have agreed. */
export interface Configuration {
  /** 48 random bits. */
  readonly id: number
  /** Later ones have greater numbers. */
  readonly number: number
  readonly members: readonly Life[]
}

/** One end of a link that is in doubt: whether the other end has been heard lately, without anybody between. */
export interface LinkEnd {
  readonly life: Life
  readonly isHeard: boolean
}

/** How far a node's data has healed. */
export interface DataState {
  /** Differences to others that are known and not repaired yet. */
  readonly unrepaired: number
  /** A sum over everything that is held: who holds the same has the same. */
  readonly digest: number
}

/** What a process says of itself. Only it writes it, and others pass it on. */
export interface Row {
  readonly life: Life
  readonly peer: PeerId
  /** Rises with each period: of two rows of a process the greater one counts. */
  readonly beat: number
  /** Processes that have ended for good: earlier ones at the same address; itself when it leaves. */
  readonly ended: readonly Life[]
  /** The number of the last configuration that it knows to be agreed on; 0 for none. */
  readonly agreed: number
  /** The greatest number that it has voted for. It votes for no number twice. */
  readonly highest: number
  /** Configurations that it has voted for and that may still be agreed on, by id. */
  readonly votes: readonly number[]
  readonly links: readonly LinkEnd[]
  readonly data: DataState | undefined
}

/** A row, and for how long there has been no newer one, ms. */
export interface Sighting {
  readonly row: Row
  readonly ageMs: number
}

/** Who is there, as far as the sender knows. An `ask` wants an answer; `more` is the rest of either. */
export interface Sightings extends Message {
  readonly tag: typeof PARTITION_TAGS.ask | typeof PARTITION_TAGS.answer | typeof PARTITION_TAGS.more
  readonly from: Life
  readonly sightings: readonly Sighting[]
}

/** What the receiver does not know yet: the last configuration, and those that are voted on. */
export interface Configurations extends Message {
  readonly tag: typeof PARTITION_TAGS.configurations
  readonly agreed: Configuration
  readonly proposed: readonly Configuration[]
}

/** Everything that the guard sends. */
export type PartitionMessage = Sightings | Configurations
