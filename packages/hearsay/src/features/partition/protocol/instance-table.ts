import { BoundedMap } from 'hearsay-common'
import type { PeerPins } from '../../../core/address-book.ts'
import type { PeerId } from '../../../core/env.ts'
import { invariant } from '../../../core/invariant.ts'
import type { AgedRecord, InstanceId, InstanceRecord } from './messages.ts'
import type { PartitionOptions } from './options.ts'

type Limits = Pick<PartitionOptions, 'periodMs' | 'missingAfterMs' | 'settleMs' | 'forgetMs' | 'maxMembers'>

interface Entry {
  record: InstanceRecord
  /** When the instance wrote the record, estimated as the arrival time minus the record's age. */
  writtenAt: number
  /** When the last direct message from the instance arrived. */
  lastDirectAt: number
  /** Whether the instance has been in this node's member list. It is never cleared. */
  wasMember: boolean
  /** When this node lost contact with the instance. It is set until a sweep finds the instance present. */
  missingSince: number | undefined
  /** Whether this node has had a majority after the instance had been missing for `settleMs`. Its return clears that. */
  isDismissed: boolean
}

/** A member that was missing and is reachable again. */
export interface ReturnedMember {
  readonly instanceId: InstanceId
  readonly peer: PeerId
  readonly missingMs: number
}

/**
 * Stores the latest record of every known instance. The table pins each record's peer id so that the id is not
 * recycled. Otherwise a missing member could get another member's name.
 */
export class InstanceTable {
  readonly #limits: Limits
  readonly #entries = new Map<InstanceId, Entry>()
  /** The instances that have left. These instances are not in `#entries`. */
  readonly #left: BoundedMap<InstanceId, true>
  readonly #pins: PeerPins | undefined
  #inClusterSince = Number.POSITIVE_INFINITY

  constructor(limits: Limits, pins?: PeerPins) {
    this.#pins = pins
    this.#limits = limits
    this.#left = new BoundedMap(limits.maxMembers)
  }

  /**
   * Stores a record if it is newer than the stored one. If the table is full, the record of a reachable instance can
   * replace the record of a missing one.
   */
  merge({ record, ageMs }: AgedRecord, now: number): void {
    if (this.#left.has(record.instanceId)) return
    const known = this.#entries.get(record.instanceId)
    if (known === undefined) this.#add(record, now - ageMs, now)
    else if (record.beat > known.record.beat) {
      if (record.peer !== known.record.peer) {
        this.#pins?.pin(record.peer)
        this.#pins?.unpin(known.record.peer)
      }
      known.record = record
      known.writtenAt = Math.max(known.writtenAt, now - ageMs)
    }
  }

  /** Drops the record of an instance that has left, and ignores the copies that peers still relay. */
  onLeft(instanceId: InstanceId): void {
    this.#left.set(instanceId, true)
    this.#remove(instanceId)
  }

  /** Accepts an instance's records again. The late leave of its predecessor of the same name may have been taken for its own. */
  onJoined(instanceId: InstanceId): void {
    this.#left.delete(instanceId)
  }

  /** Records the time at which this node first became part of a cluster. */
  onInCluster(now: number): void {
    this.#inClusterSince = Math.min(this.#inClusterSince, now)
  }

  /** Records a direct message from an instance. It counts as a heartbeat, because the sender's period may be long. */
  onDirectMessage(instanceId: InstanceId, now: number): void {
    const entry = this.#entries.get(instanceId)
    if (entry === undefined) return
    entry.lastDirectAt = now
    entry.writtenAt = now
  }

  /** Makes every record `ms` milliseconds older. Used after the process was paused. */
  age(ms: number): void {
    for (const entry of this.#entries.values()) {
      entry.writtenAt -= ms
      entry.lastDirectAt -= ms
    }
  }

  record(instanceId: InstanceId): InstanceRecord | undefined {
    return this.#entries.get(instanceId)?.record
  }

  /** Returns the milliseconds since the last direct message from an instance. */
  silence(instanceId: InstanceId, now: number): number {
    return now - (this.#entries.get(instanceId)?.lastDirectAt ?? Number.NEGATIVE_INFINITY)
  }

  /** Returns the records of instances with a recent heartbeat. */
  present(now: number): InstanceRecord[] {
    return this.#records((entry) => this.#isFresh(entry, now))
  }

  /** Returns the records of instances that are silent but might come back. */
  missing(now: number): InstanceRecord[] {
    return this.#records((entry) => !this.#isFresh(entry, now))
  }

  /** Returns the records of the missing members, apart from those that a majority has gone on without. */
  awaited(now: number): InstanceRecord[] {
    return this.#records((entry) => entry.wasMember && !this.#isFresh(entry, now) && !entry.isDismissed)
  }

  /** Returns the records of the present instances with their ages, for sending to peers. */
  sightings(now: number): AgedRecord[] {
    const fresh = [...this.#entries.values()].filter((entry) => this.#isFresh(entry, now))
    return fresh.map(({ record, writtenAt }) => ({ record, ageMs: Math.max(0, now - writtenAt) }))
  }

  /**
   * Marks silent instances as missing, and removes those that will not return. Returns the instances that have come back.
   * @param majorityAt - When a quorum last confirmed this node's majority.
   * @param isMember - Returns whether a peer is in this node's member list.
   */
  sweep(now: number, majorityAt: number, isMember: (peer: PeerId) => boolean): ReturnedMember[] {
    const { missingAfterMs, settleMs, forgetMs } = this.#limits
    const returned: ReturnedMember[] = []
    const inUse = new Set(this.present(now).map(({ peer }) => peer))
    for (const [instanceId, entry] of this.#entries) {
      const { record, writtenAt, missingSince } = entry
      if (this.#isFresh(entry, now)) {
        const { peer } = record
        if (missingSince !== undefined) returned.push({ instanceId, peer, missingMs: writtenAt - missingSince })
        entry.wasMember ||= isMember(peer)
        entry.missingSince = undefined
        entry.isDismissed = false
        continue
      }
      entry.missingSince ??= writtenAt
      entry.isDismissed ||= majorityAt - writtenAt >= missingAfterMs + settleMs
      const hasSuccessor = inUse.has(record.peer)
      const isForgotten = entry.isDismissed && now - writtenAt >= forgetMs
      if (!entry.wasMember || hasSuccessor || isForgotten) this.#remove(instanceId)
    }
    return returned
  }

  /** Forgets all instances, and releases their peer ids. */
  clear(): void {
    for (const instanceId of this.#entries.keys()) this.#remove(instanceId)
  }

  checkInvariants(): void {
    invariant(this.#entries.size <= this.#limits.maxMembers, 'the table of instances is bounded')
    for (const id of this.#entries.keys()) invariant(!this.#left.has(id), 'an instance that has left has no record')
  }

  #add(record: InstanceRecord, writtenAt: number, now: number): void {
    if (!this.#isFresh({ writtenAt }, now)) return
    if (this.#entries.size >= this.#limits.maxMembers && !this.#evict(now)) return
    this.#pins?.pin(record.peer)
    this.#entries.set(record.instanceId, {
      record,
      writtenAt,
      lastDirectAt: Number.NEGATIVE_INFINITY,
      wasMember: false,
      missingSince: this.#unseenSince(record, writtenAt),
      isDismissed: false,
    })
  }

  /**
   * Estimates when contact was lost between this node and a newly discovered instance. Returns undefined if either of
   * them is new to the cluster, because then they were never in contact.
   */
  #unseenSince({ isFormed, beat }: InstanceRecord, writtenAt: number): number | undefined {
    const since = Math.max(this.#inClusterSince, writtenAt - beat * this.#limits.periodMs)
    return isFormed && writtenAt - since > this.#limits.missingAfterMs ? since : undefined
  }

  /** Makes room by evicting a missing instance. Returns whether an instance was evicted. */
  #evict(now: number): boolean {
    const [oldest] = this.missing(now)
    return oldest !== undefined && this.#remove(oldest.instanceId)
  }

  #remove(instanceId: InstanceId): boolean {
    const entry = this.#entries.get(instanceId)
    if (entry !== undefined) this.#pins?.unpin(entry.record.peer)
    return this.#entries.delete(instanceId)
  }

  #isFresh({ writtenAt }: Pick<Entry, 'writtenAt'>, now: number): boolean {
    return now - writtenAt < this.#limits.missingAfterMs
  }

  #records(isWanted: (entry: Entry) => boolean): InstanceRecord[] {
    const records: InstanceRecord[] = []
    for (const entry of this.#entries.values()) if (isWanted(entry)) records.push(entry.record)
    return records
  }
}
