import { BoundedMap } from '../../../base/bounded-map.ts'
import type { PeerId } from '../../../core/env.ts'
import type { InstanceId, InstanceRecord, AgedRecord } from './messages.ts'

interface InstanceTableLimits {
  readonly missingAfterMs: number
  readonly forgetMs: number
  readonly maxMembers: number
}

interface Entry {
  record: InstanceRecord
  /** When the record was written, estimated from the age it arrived with. */
  writtenAt: number
  /** When the last direct message from the instance arrived. */
  lastDirectAt: number
  missingSince: number | undefined
}

/** A member that was missing and is reachable again. */
export interface ReturnedMember {
  readonly peer: PeerId
  readonly missingMs: number
}

/** The latest record of every known instance, whether received directly or relayed. */
export class InstanceTable {
  readonly #limits: InstanceTableLimits
  readonly #entries = new Map<InstanceId, Entry>()
  readonly #ended: BoundedMap<InstanceId, true>

  constructor(limits: InstanceTableLimits) {
    this.#limits = limits
    this.#ended = new BoundedMap(4 * limits.maxMembers)
  }

  /** Stores a record if it is newer than the known one. In a full table, only an instance that is present displaces another. */
  merge({ record, ageMs }: AgedRecord, now: number): void {
    const known = this.#entries.get(record.instanceId)
    if (known === undefined) this.#add(record, now - ageMs, now)
    else if (record.beat > known.record.beat) {
      known.record = record
      known.writtenAt = Math.max(known.writtenAt, now - ageMs)
    } else return
    for (const instanceId of record.ended) this.#ended.set(instanceId, true)
  }

  /** Records a direct message from an instance. */
  onDirectMessage(instanceId: InstanceId, now: number): void {
    const entry = this.#entries.get(instanceId)
    if (entry !== undefined) entry.lastDirectAt = now
  }

  /** Ages every record by time that the clock did not count. */
  age(ms: number): void {
    for (const entry of this.#entries.values()) {
      entry.writtenAt -= ms
      entry.lastDirectAt -= ms
    }
  }

  record(instanceId: InstanceId): InstanceRecord | undefined {
    return this.#entries.get(instanceId)?.record
  }

  /** Returns whether an instance has stopped permanently. */
  hasEnded(instanceId: InstanceId): boolean {
    return this.#ended.has(instanceId)
  }

  /** Returns the milliseconds since the last direct message from an instance. */
  silence(instanceId: InstanceId, now: number): number {
    return now - (this.#entries.get(instanceId)?.lastDirectAt ?? Number.NEGATIVE_INFINITY)
  }

  /** Returns the records of instances with a recent heartbeat. */
  present(now: number): InstanceRecord[] {
    return this.#records((entry) => this.#isFresh(entry, now))
  }

  /** Returns the records of silent instances that may still return. */
  missing(now: number): InstanceRecord[] {
    return this.#records((entry) => !this.#isFresh(entry, now))
  }

  /** Returns all records with their ages, for sending to peers. */
  sightings(now: number): AgedRecord[] {
    return Array.from(this.#entries.values(), ({ record, writtenAt }) => ({
      record,
      ageMs: Math.max(0, now - writtenAt),
    }))
  }

  /** Marks silent instances as missing and removes expired ones. Returns the instances that have come back. */
  sweep(now: number): ReturnedMember[] {
    const returned: ReturnedMember[] = []
    for (const [instanceId, entry] of this.#entries) {
      const { record, writtenAt, missingSince } = entry
      if (now - writtenAt >= this.#limits.forgetMs) this.#entries.delete(instanceId)
      else if (!this.#isFresh(entry, now)) entry.missingSince ??= writtenAt
      else if (missingSince !== undefined) {
        returned.push({ peer: record.peer, missingMs: writtenAt - missingSince })
        entry.missingSince = undefined
      }
    }
    return returned
  }

  #add(record: InstanceRecord, writtenAt: number, now: number): void {
    if (this.#entries.size >= this.#limits.maxMembers && !(this.#isFresh({ writtenAt }, now) && this.#evict(now)))
      return
    this.#entries.set(record.instanceId, {
      record,
      writtenAt,
      lastDirectAt: Number.NEGATIVE_INFINITY,
      missingSince: undefined,
    })
  }

  /** Makes room by forgetting an instance that has ended, or else one that is missing. Returns whether there was one. */
  #evict(now: number): boolean {
    const instanceId = [...this.#entries.keys()].find((id) => this.hasEnded(id)) ?? this.missing(now)[0]?.instanceId
    return instanceId !== undefined && this.#entries.delete(instanceId)
  }

  #isFresh({ writtenAt }: Pick<Entry, 'writtenAt'>, now: number): boolean {
    return now - writtenAt < this.#limits.missingAfterMs
  }

  #records(isWanted: (entry: Entry) => boolean): InstanceRecord[] {
    const records: InstanceRecord[] = []
    for (const [instanceId, entry] of this.#entries)
      if (!this.hasEnded(instanceId) && isWanted(entry)) records.push(entry.record)
    return records
  }
}
