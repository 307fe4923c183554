import type {
  ComparisonInfo,
  StoredChange,
  StoreDifference,
  StoredEntry,
  StoreInfo,
} from '../../../hearsay/src/node/stores/store-api.ts'
import type { KeyDifference, LastWrite } from '../../../hearsay/src/protocols/state/index.ts'
import { type PayloadLine, payloadLine, SCHEMA, type Versioned } from './shapes.ts'

/** How a store stands, as JSON can say it. */
export interface StoreLine extends Omit<StoreInfo, 'comparison'> {
  /** Null if there was none yet. */
  readonly comparison: ComparisonInfo | null
}

/** `GET stores`. */
export interface StoresAnswer extends Versioned {
  /** Which one is meant by a request that names none. */
  readonly usual: string
  readonly stores: readonly StoreLine[]
}

/** A key and its value as JSON can say them. */
export interface StoredLine extends PayloadLine, Pick<StoredEntry, 'writtenAt'> {
  readonly key: string
  /** Values of writes that did not know of this one: only with the policy `all`. */
  readonly others: readonly PayloadLine[]
  /** What another node had at this time is here, ms since 1970; null if none was heard yet. */
  readonly syncedAt: number | null
}

/** `GET store`. */
export interface StoredEntryLine extends Versioned, StoredLine {}

/** `PUT store` and `DELETE store`: it is durable on this node. */
export interface WrittenAnswer extends Versioned {
  /** To be given to `GET store/watch` by who wants to know what comes afterwards. */
  readonly version: number
}

/** One line of `GET store/watch`. */
export interface ChangeLine {
  readonly type: 'change'
  readonly key: string
  /** Null if it was deleted, or has expired. */
  readonly entry: StoredLine | null
  /** To be given as `since` by who goes on later. */
  readonly version: number
}

/** `POST store/compare`. */
export interface DifferenceAnswer extends Versioned, Omit<StoreDifference, 'keys'> {
  readonly keys: readonly KeyDifferenceLine[]
}

/** What two copies knew of a key; null for nothing. */
export interface KeyDifferenceLine extends Pick<KeyDifference, 'key'> {
  readonly here: LastWrite | null
  readonly there: LastWrite | null
}

/** A store as an answer. */
export function toStoreAnswer(info: StoreInfo): StoreLine {
  return { ...info, comparison: info.comparison ?? null }
}

/** An entry as a line's object. */
export function toStoredLine(key: string, { value, values, writtenAt, syncedAt }: StoredEntry): StoredLine {
  return { key, ...payloadLine(value), writtenAt, others: values.slice(1).map(payloadLine), syncedAt: syncedAt ?? null }
}

/** A change as a line's object. */
export function toChangeLine({ key, entry, version }: StoredChange): ChangeLine {
  return { type: 'change', key, entry: entry === undefined ? null : toStoredLine(key, entry), version }
}

/** A comparison as an answer. */
export function toDifferenceAnswer({ keys, ...comparison }: StoreDifference): DifferenceAnswer {
  const lines = keys.map(({ key, here, there }) => ({ key, here: here ?? null, there: there ?? null }))
  return { schema: SCHEMA, ...comparison, keys: lines }
}
