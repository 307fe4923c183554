import type { ByteReader, ByteWriter } from 'hearsay-common'
import type { Place } from '../../../core/machine.ts'
import type { Ballot } from '../../../core/ports.ts'
import {
  type Candidate,
  candidate,
  MAX_BACKUPS,
  MAX_CLAIMS,
  MAX_WEIGHT,
  outranks,
  Placement,
  SHARD_COUNT,
} from '../../../core/placement.ts'
import { SHARD_COUNT as MAP_SHARDS } from './shards.ts'

/** A view change looks at each shard a few times. Only a view that goes on to serve requests is worth a table. */
const LOOKUPS_WITHOUT_TABLE = 4 * MAP_SHARDS

/** A member's description of itself. */
export interface Replica extends Required<Place> {
  /** A random number. A process gets a new one each time that it opens the map. */
  readonly id: number
  /** The cluster whose voters record the member's views, and its machine among them. Both are 0 without a quorum. */
  readonly cluster: number
  readonly machine: number
  /** The value of the member's option `backups`. */
  readonly backups: number
  /** Whether the member stores its copies on a disk, so that they outlast its process. */
  readonly hasDisk: boolean
}

/** A member of a view. */
export interface ViewMember extends Replica, Candidate {
  readonly instance: number
}

/** A numbered list of a map's members. It determines each shard's holders: the owner and the backups. */
export class View implements Ballot {
  readonly number: number
  /** A hash of the members. Two nodes compute the same digest if they know the same versions of the same members. */
  readonly digest: number
  readonly members: readonly ViewMember[]
  readonly placement: Placement<ViewMember>
  readonly hasDisks: boolean
  /** The cluster whose voters record this view, or 0 if an owner does without a quorum. */
  readonly cluster: number
  /** Caches the results of `holdersOf()` by shard. Shards with the same holders share one list. */
  #holders: (readonly ViewMember[] | undefined)[] | undefined
  readonly #lists = new Map<string, readonly ViewMember[]>()
  #lookups = 0

  constructor({ number, digest }: Ballot, members: readonly ViewMember[]) {
    this.number = number
    this.digest = digest
    this.members = members
    this.placement = new Placement(members)
    this.hasDisks = members.some(({ hasDisk }) => hasDisk)
    const clusters = new Set(this.placement.candidates.map(({ cluster }) => cluster))
    this.cluster = clusters.size === 1 ? Math.max(...clusters) : 0
  }

  has(id: number): boolean {
    return this.members.some((member) => member.id === id)
  }

  /**
   * Returns a shard's owner and its backups. Each backup is the highest-ranking member in another zone, or else on
   * another host, or else anywhere.
   */
  holdersOf(shard: number): readonly ViewMember[] {
    const known = this.#holders?.[shard]
    if (known !== undefined) return known
    const owner = this.placement.owner(shard)
    if (owner === undefined) return []
    const chosen = [owner]
    while (chosen.length <= owner.backups) {
      let best: ViewMember | undefined
      let bestDistance = -1
      for (const next of this.placement.candidates) {
        if (chosen.includes(next)) continue
        const isOtherHost = chosen.every((holder) => !isSameHost(holder, next))
        const distance = Number(isOtherHost) + Number(isOtherHost && chosen.every(({ zone }) => zone !== next.zone))
        if (distance < bestDistance || (distance === bestDistance && !outranks(next, best as Candidate, shard)))
          continue
        best = next
        bestDistance = distance
      }
      if (best === undefined) break
      chosen.push(best)
    }
    if (++this.#lookups < LOOKUPS_WITHOUT_TABLE) return chosen
    const ids = chosen.map(({ id }) => id).join()
    if (!this.#lists.has(ids)) this.#lists.set(ids, chosen)
    return ((this.#holders ??= new Array(MAP_SHARDS))[shard] = this.#lists.get(ids) ?? chosen)
  }

  /** Returns whether the member with an id is among a shard's holders. */
  isHolder(shard: number, id: number): boolean {
    for (const holder of this.holdersOf(shard)) if (holder.id === id) return true
    return false
  }

  /** Returns whether all holders of a shard are among `ids`. */
  isOnlyOn(shard: number, ids: ReadonlySet<number>): boolean {
    return ids.has(this.placement.owner(shard)?.id ?? -1) && this.holdersOf(shard).every(({ id }) => ids.has(id))
  }

  /** Returns false if `ids` are too few, or on too few machines, to be all holders of any shard. */
  mayBeOnlyOn(ids: ReadonlySet<number>): boolean {
    const { candidates } = this.placement
    const among = candidates.filter(({ id }) => ids.has(id))
    const hasOtherHost = (owner: ViewMember, members: readonly ViewMember[]): boolean =>
      owner.backups > 0 && members.some((other) => other !== owner && !isSameHost(owner, other))
    return among.some(
      (owner) =>
        among.length > Math.min(owner.backups, candidates.length - 1) &&
        hasOtherHost(owner, among) === hasOtherHost(owner, candidates),
    )
  }

  write(into: ByteWriter): void {
    for (const number of [this.number, this.digest, this.members.length]) into.integer(number)
    for (const member of this.members) {
      const { name, weight, zone, claims, instance } = member
      writeReplica(into, member)
      for (const text of [name, zone]) into.text(text)
      into.double(weight)
      for (const number of [instance, claims.size, ...[...claims].flat()]) into.integer(number)
    }
  }

  /** @throws {DecodeError} */
  static read(from: ByteReader, maxNumber: number, maxMembers: number): View {
    const ballot = { number: from.integer('a view number', 1, maxNumber), digest: from.integer('a digest') }
    const members = Array.from({ length: from.integer('the number of members', 1, maxMembers) }, () => {
      const replica = readReplica(from)
      const name = from.text('a name')
      const zone = from.text('a zone')
      const weight = from.double('a weight')
      if (!(weight >= 0 && weight <= MAX_WEIGHT)) from.fail('a weight is out of range')
      const instance = from.integer('an instance')
      const claims = new Map<number, number>()
      for (let left = from.integer('the number of claims', 0, MAX_CLAIMS); left > 0; left--)
        claims.set(from.integer('a shard', 0, SHARD_COUNT - 1), from.integer('a generation'))
      return { ...candidate(name, weight, zone, claims), ...replica, instance }
    })
    return new View(ballot, members)
  }
}

/** The inverse of {@link readReplica}. */
export function writeReplica(into: ByteWriter, replica: Replica): void {
  const { id, host, group, cluster, machine, backups, hasDisk } = replica
  into.integer(id)
  into.text(cluster === 0 ? `${host} ${group}` : `${host} ${group} ${cluster} ${machine}`)
  into.integer(backups)
  into.integer(Number(hasDisk))
}

/** @throws {DecodeError} */
export function readReplica(from: ByteReader): Replica {
  const id = from.integer('an id')
  const place = from.text('a host')
  if (place.length > 255) from.fail('a host is too long')
  const [host = '', group = '', ...numbers] = place.split(' ')
  const [cluster = 0, machine = 0] = numbers.map(Number)
  if (![cluster, machine].every((number) => Number.isSafeInteger(number) && number >= 0))
    from.fail('an id is malformed')
  const backups = from.integer('the number of backups', 0, MAX_BACKUPS)
  return { id, host, group, cluster, machine, backups, hasDisk: from.integer('a flag', 0, 1) === 1 }
}

/**
 * Returns whether two members fail together. Unlike for the quorum, each loopback address is a host of its own, so that two
 * servers can be rehearsed on one computer.
 */
export function isSameHost(a: Place, b: Place): boolean {
  return a.host === b.host || (Boolean(a.group) && a.group === b.group)
}
