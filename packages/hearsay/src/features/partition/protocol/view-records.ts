import type { Ballot, ViewRecord, ViewRegister } from '../../../core/ports.ts'
import type { InstanceId } from './messages.ts'

/** The limit on the number of records plus the number of their members, so that all records fit in one message. */
export const MAX_RECORDED = 16_384

/** A write that waits for the grants of a majority. */
interface Request {
  readonly record: ViewRecord
  /** The round of the first lease request that carries the record. */
  round: number
  readonly voters: Set<InstanceId>
}

/**
 * The last view (the agreed list of members) of each sharded map. Every voter keeps these records, even if it has not
 * opened the map. The records are sent with lease requests and grants. A node therefore reads them from a majority when
 * it gets a lease, and a new configuration of voters inherits them.
 */
export class ViewRecords implements ViewRegister {
  readonly #records = new Map<string, ViewRecord>()
  readonly #requests = new Map<string, Request>()
  readonly #onWrite: () => void
  #size = 0

  constructor(onWrite: () => void) {
    this.#onWrite = onWrite
  }

  get isDue(): boolean {
    return this.#requests.size > 0
  }

  get all(): ViewRecord[] | undefined {
    return this.#records.size === 0 ? undefined : [...this.#records.values()]
  }

  write(record: ViewRecord): void {
    this.#set(merged(record, this.#records.get(record.ring)))
    this.#requests.set(record.ring, { record, round: Number.POSITIVE_INFINITY, voters: new Set() })
    this.#onWrite()
  }

  read(ring: string): ViewRecord | undefined {
    return this.#requests.has(ring) ? undefined : this.#records.get(ring)
  }

  /** Returns the records that a lease request must carry. */
  request(round: number): ViewRecord[] | undefined {
    for (const request of this.#requests.values()) request.round = Math.min(request.round, round)
    return this.isDue ? [...this.#requests.keys()].flatMap((ring) => this.#records.get(ring) ?? []) : undefined
  }

  /** Returns false if a record was dropped for lack of room. */
  merge(records: readonly ViewRecord[] = []): boolean {
    let isComplete = true
    for (const record of records) {
      const known = this.#records.get(record.ring)
      const next = merged(record, known)
      if (sizeOf(next) <= sizeOf(known) || this.#size + sizeOf(next) <= MAX_RECORDED) this.#set(next)
      else isComplete = false
    }
    return isComplete
  }

  /**
   * Counts a voter's lease grant toward the pending writes. The caller must have merged the grant's records. Returns
   * whether any write has now reached a majority.
   */
  onGrant(
    voter: InstanceId,
    round: number,
    theirs: readonly ViewRecord[],
    isMajority: (voters: ReadonlySet<InstanceId>) => boolean,
  ): boolean {
    const { size } = this.#requests
    for (const { ring, promised, accepted } of theirs) {
      const request = this.#requests.get(ring)
      if (request === undefined || round < request.round) continue
      const isMerged =
        compare(promised, request.record.promised) >= 0 && compare(accepted, request.record.accepted) >= 0
      if (isMerged && isMajority(request.voters.add(voter))) this.#requests.delete(ring)
    }
    return this.#requests.size < size
  }

  /** Marks the recorded members that have exited, so that nodes that join later do not wait for them. */
  markExited(hasExited: (instance: InstanceId) => boolean): void {
    for (const record of this.#records.values()) this.#set(withExits(record, hasExited))
  }

  #set(record: ViewRecord): void {
    this.#size += sizeOf(record) - sizeOf(this.#records.get(record.ring))
    this.#records.set(record.ring, record)
  }
}

function sizeOf(record: ViewRecord | undefined): number {
  return record === undefined ? 0 : 1 + record.members.length
}

function compare(a: Ballot, b: Ballot): number {
  return a.number - b.number || a.digest - b.digest
}

function merged(a: ViewRecord, b: ViewRecord = a): ViewRecord {
  const order = compare(a.accepted, b.accepted)
  const { promised } = compare(a.promised, b.promised) > 0 ? a : b
  const exited = new Set(a.members.flatMap(({ instance, hasExited }) => (hasExited && order === 0 ? instance : [])))
  return withExits({ ...(order > 0 ? a : b), promised }, (instance) => exited.has(instance))
}

function withExits(record: ViewRecord, hasExited: (instance: InstanceId) => boolean): ViewRecord {
  const members = record.members.map((member) => (hasExited(member.instance) ? { ...member, hasExited: true } : member))
  return { ...record, members }
}
