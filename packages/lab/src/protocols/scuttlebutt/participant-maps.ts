import { utf8Length } from 'hearsay-common'
import type { PeerId } from 'hearsay/core'
import { isInstanceId } from './instance-id.ts'
import type { DeltaGroup, DigestEntry, Update } from './messages.ts'
import type { ScuttlebuttOptions } from './options.ts'
import { ParticipantMap } from './participant-map.ts'

/** The limits on stored state. */
export type ParticipantLimits = Pick<
  ScuttlebuttOptions,
  'maxParticipants' | 'maxKeys' | 'maxKeyBytes' | 'maxValueBytes' | 'maxBytes' | 'forgetAfterMs'
>

/** The result of applying a delta group. */
export interface ApplyResult {
  /** Whether the updates came from a previously unknown instance of the participant. */
  readonly isNewInstance: boolean
  readonly updates: readonly Update[]
}

/** Counts of rejected input, by reason. */
export interface RejectionCounts {
  /** The number of delta groups that were rejected because earlier updates were missing. */
  gaps: number
  /** The number of delta groups and single updates that were rejected for exceeding a limit. */
  overLimit: number
}

/** Stores every participant's map, up to a total size limit. */
export class ParticipantMaps {
  readonly own: ParticipantMap
  readonly rejections: RejectionCounts = { gaps: 0, overLimit: 0 }
  readonly #self: PeerId
  readonly #limits: ParticipantLimits
  readonly #all = new Map<PeerId, ParticipantMap>()
  /** When each participant left, oldest departure first. */
  readonly #goneAt = new Map<PeerId, number>()
  /** Departed participants whose entries have been dropped. */
  readonly #forgotten = new Set<PeerId>()
  #bytes = 0

  constructor(self: PeerId, instance: number, limits: ParticipantLimits) {
    this.#self = self
    this.#limits = limits
    this.own = new ParticipantMap(instance)
    this.#all.set(self, this.own)
  }

  /** The number of participants, including this node. */
  get size(): number {
    return this.#all.size
  }

  /** The total size of all keys and values in bytes. */
  get bytes(): number {
    return this.#bytes
  }

  /** Returns a participant's map, or undefined if it is unknown or forgotten. */
  get(peer: PeerId): ParticipantMap | undefined {
    return this.#forgotten.has(peer) ? undefined : this.#all.get(peer)
  }

  /** Iterates over the participants that have not been forgotten. */
  *[Symbol.iterator](): IterableIterator<readonly [PeerId, ParticipantMap]> {
    for (const entry of this.#all) if (!this.#forgotten.has(entry[0])) yield entry
  }

  /** Returns the digest. It includes forgotten participants, so that peers do not resend their updates. */
  digest(): DigestEntry[] {
    return Array.from(this.#all, ([peer, { instance, version, checksum }]) => ({ peer, instance, version, checksum }))
  }

  /**
   * Applies the updates in a group, up to the size limits. Skips updates that this node already has. Returns undefined
   * if the group is stale or rejected.
   */
  take(group: DeltaGroup): ApplyResult | undefined {
    if (group.peer === this.#self || !isInstanceId(group.instance)) return undefined
    const known = this.#all.get(group.peer)
    const isNewInstance = known === undefined || group.instance > known.instance
    if (!isNewInstance && (group.instance < known.instance || this.#forgotten.has(group.peer))) return undefined
    if (group.base > (isNewInstance ? 0 : known.version)) {
      this.rejections.gaps++
      return undefined
    }
    const replica = isNewInstance ? this.#begin(group.peer, group.instance) : known
    return replica && { isNewInstance, updates: this.#append(replica, group.updates) }
  }

  /** Writes a local update. The caller must check the size limits first. */
  write(key: string, value: Uint8Array): void {
    this.#put(this.own, { key, value, version: this.own.version + 1 })
  }

  /**
   * Returns whether an update would stay within the limits.
   * @param reserved - Bytes already reserved for queued updates.
   */
  fits(replica: ParticipantMap, key: string, value: Uint8Array, reserved = 0): boolean {
    const { maxKeys, maxKeyBytes, maxValueBytes, maxBytes } = this.#limits
    if (value.length > maxValueBytes || utf8Length(key) > maxKeyBytes) return false
    if (replica.size >= maxKeys && replica.get(key) === undefined) return false
    return this.#bytes + reserved + replica.growth(key, value) <= maxBytes
  }

  /** Gives this node a new instance id. Its entries are kept, and their versions restart at 1. */
  renewInstance(instance: number): void {
    const mappings = this.own.current()
    this.own.begin(instance)
    for (const [i, { key, value }] of mappings.entries()) this.own.put({ key, value, version: i + 1 })
  }

  /** Marks a participant as departed. Its map is forgotten after a delay, unless the participant returns first. */
  leave(peer: PeerId, now: number): void {
    if (this.#all.has(peer) && peer !== this.#self && !this.#goneAt.has(peer)) this.#goneAt.set(peer, now)
  }

  /**
   * Marks a departed participant as present again. If this node has forgotten the participant's map, peers will resend
   * it.
   */
  rejoin(peer: PeerId): void {
    this.#goneAt.delete(peer)
    if (this.#forgotten.has(peer)) this.#remove(peer)
  }

  /** Drops the keys of participants that left long ago. The participants' digest entries are dropped later. */
  sweep(now: number): void {
    const { forgetAfterMs } = this.#limits
    for (const [peer, goneAt] of this.#goneAt) {
      if (now - goneAt >= 2 * forgetAfterMs) this.#remove(peer)
      else if (now - goneAt >= forgetAfterMs) this.#forget(peer)
      else break
    }
  }

  #append(replica: ParticipantMap, updates: readonly Update[]): Update[] {
    const taken: Update[] = []
    let last = 0
    for (const update of updates) {
      if (!Number.isSafeInteger(update.version) || update.version <= last) break
      last = update.version
      if (last <= replica.version && !replica.lacks(update)) continue
      if (!this.fits(replica, update.key, update.value)) {
        this.rejections.overLimit++
        break // accepting later updates would leave a gap
      }
      this.#put(replica, update)
      taken.push(update)
    }
    return taken
  }

  #put(replica: ParticipantMap, update: Update): void {
    this.#bytes -= replica.bytes
    if (update.version > replica.version) replica.put(update)
    else replica.fill(update)
    this.#bytes += replica.bytes
  }

  #begin(peer: PeerId, instance: number): ParticipantMap | undefined {
    const known = this.#all.get(peer)
    if (known !== undefined) {
      this.#bytes -= known.bytes
      known.begin(instance)
      this.#forgotten.delete(peer)
      return known
    }
    if (!this.#evictIfFull()) {
      this.rejections.overLimit++
      return undefined
    }
    const replica = new ParticipantMap(instance)
    this.#all.set(peer, replica)
    return replica
  }

  #evictIfFull(): boolean {
    if (this.#all.size < this.#limits.maxParticipants) return true
    const [longestGone] = this.#goneAt.keys()
    if (longestGone === undefined) return false
    this.#remove(longestGone)
    return true
  }

  #forget(peer: PeerId): void {
    const replica = this.#all.get(peer)
    if (replica === undefined || this.#forgotten.has(peer)) return
    this.#bytes -= replica.bytes
    replica.clear()
    this.#forgotten.add(peer)
  }

  #remove(peer: PeerId): void {
    this.#bytes -= this.#all.get(peer)?.bytes ?? 0
    this.#all.delete(peer)
    this.#goneAt.delete(peer)
    this.#forgotten.delete(peer)
  }
}
