import type { Member, NodeStats } from '../../../hearsay/src/node/api.ts'
import type { DurationStats } from '../../../hearsay/src/node/durations.ts'
import type { Partition } from '../../../hearsay/src/node/partition.ts'
import type { StoreInfo } from '../../../hearsay/src/node/stores/store-api.ts'
import type { RequestTimes } from './request-times.ts'
import type { StateChanges } from './state-changes.ts'

/** What an agent knows of itself at the moment of a scrape. */
export interface Reading {
  readonly version: string
  readonly stats: NodeStats
  readonly members: readonly Member[]
  readonly stores: readonly StoreInfo[]
  readonly partition: Partition | undefined
  /** How many keys this node has; 0 without encryption. */
  readonly keys: number
  readonly changes: StateChanges
  readonly requests: readonly RequestTimes[]
  /** How long beacons took to come here. */
  readonly propagation: DurationStats
}

/** What tells the values of one metric apart. */
export type Labels = Readonly<Record<string, string>>

/** A metric, with a value for each set of labels. */
export interface Family {
  readonly name: string
  readonly help: string
  readonly type: 'gauge' | 'counter'
  /** Nothing where its subject is not there. */
  readonly read: (reading: Reading) => readonly (readonly [labels: Labels, value: number])[]
}

/** A metric of how long things take. */
export interface TimesFamily {
  readonly name: string
  readonly help: string
  readonly read: (reading: Reading) => readonly (readonly [labels: Labels, times: DurationStats])[]
}
