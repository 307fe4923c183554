import { type Field, record, TEXT, UINT } from '../../../core/fields.ts'
import { LEDGER, type LedgerState } from './messages.ts'

/** Tells one installation from another. Neither field reveals the cluster key. */
export interface Origin {
  /** The fingerprint of the primary key. It is empty without a key. */
  readonly key: string
  /** A checksum of the options `label` and `join`. */
  readonly site: number
}

/** The sign of life of a group that serves. Only a process with a quorum, or one that is about to found one, renews it. */
export interface Stamp {
  /** By that process's wall clock, in milliseconds. */
  readonly at: number
  readonly instance: number
}

/** All that a witness record stores. */
export interface RecordContent {
  /**
   * The record's id as a voter. Each cluster that takes the record chooses a new one, so a record that has lost its ledger
   * has lost its vote too. It is 0 exactly if the last member has cleared the record.
   */
  readonly id: number
  readonly origin: Origin
  readonly stamp: Stamp
  readonly state: LedgerState
}

/** A process's access to the record. It has at most one request on its way, and always calls back later. */
export interface RecordStore {
  readonly origin: Origin
  /** Returns whether a fingerprint is that of one of this node's keys. */
  hasKey(fingerprint: string): boolean
  read(onDone: (result: RecordContent | 'empty' | 'failed') => void): void
  /** Replaces the content that the previous request has read or written. After `failed`, it may have done that. */
  replace(next: RecordContent, onDone: (result: 'written' | 'conflict' | 'failed') => void): void
}

/** The codec of a {@link RecordContent}. */
export const RECORD_CONTENT: Field<RecordContent> = record<RecordContent>({
  id: UINT,
  origin: record<Origin>({ key: TEXT, site: UINT }),
  stamp: record<Stamp>({ at: UINT, instance: UINT }),
  state: LEDGER,
})
