import { ByteWriter } from 'hearsay-common'
import { crc32 } from '../../../codec/index.ts'
import type { Addresses, Field } from '../../../core/fields.ts'
import { invariant } from '../../../core/invariant.ts'
import type { Ballot, ViewRecord } from '../../../core/ports.ts'
import type { Holders } from './holders.ts'
import { MachineRecords } from './machine-records.ts'
import { type LedgerState, MAX_RECORDED, PROMISES, type Promises, ROSTER } from './messages.ts'
import { NO_ROSTER, type Roster, type Voter } from './roster.ts'
import type { Silences } from './silences.ts'

const NO_BALLOT: Ballot = { number: 0, digest: 0 }

/** The ledger of a voter that knows nothing. */
export const EMPTY_LEDGER: LedgerState = {
  roster: NO_ROSTER,
  promised: NO_BALLOT,
  views: [],
  machines: [],
  holders: [],
  silences: [],
}

/** All that a voter remembers. Merging two ledgers gives the same result in any order. See README.md. */
export class Ledger {
  roster: Roster = NO_ROSTER
  promised: Ballot = NO_BALLOT
  accepted: Promises['accepted']
  readonly holders: Holders
  readonly silences: Silences
  readonly machines: MachineRecords = new MachineRecords(() => (this.#digest = undefined))
  readonly #views = new Map<string, ViewRecord>()
  #size = 0
  #digest: number | undefined

  constructor(holders: Holders, silences: Silences) {
    this.holders = holders
    this.silences = silences
  }

  get state(): LedgerState {
    return { ...this.#promises, holders: this.holders.all, silences: this.silences.observed }
  }

  /** The state for the record, whose readers cannot tell how old it is. */
  get lastingState(): LedgerState {
    return { ...this.#promises, holders: this.holders.lasting((machine) => this.mayVote(machine)), silences: [] }
  }

  /** A hash of all but the leases and the silences. */
  get digest(): number {
    return (this.#digest ??= crc32(encode(PROMISES, this.#promises)))
  }

  /** The voters of the roster, and those of an accepted proposal. A machine can be among both. */
  get voters(): Voter[] {
    return [...this.roster.voters, ...(this.accepted?.roster.voters ?? [])]
  }

  get views(): ReadonlyMap<string, ViewRecord> {
    return this.#views
  }

  /** Merges a ledger of the same cluster, or of none. Returns false if something was dropped for lack of room. */
  merge({ roster, promised, accepted, views, machines, holders, silences }: LedgerState): boolean {
    invariant(roster.id === 0 || this.roster.id === 0 || roster.id === this.roster.id, 'two clusters never merge')
    const order = compareRosters(roster, this.roster)
    if (order > 0) this.decide(roster)
    if (order >= 0) this.promise(promised)
    if (order >= 0 && accepted !== undefined) this.accept(accepted.ballot, accepted.roster)
    this.machines.merge(machines)
    this.silences.merge(silences)
    const merged = [...views.map((view) => this.record(view)), ...holders.map((one) => this.holders.merge(one))]
    return !merged.includes(false)
  }

  promise(ballot: Ballot): void {
    if (compareBallots(ballot, this.promised) <= 0) return
    this.promised = ballot
    this.#digest = undefined
  }

  accept(ballot: Ballot, roster: Roster): void {
    if (roster.number <= this.roster.number || roster.voters.length === 0) return
    if (compareBallots(ballot, this.accepted?.ballot ?? NO_BALLOT) <= 0) return
    this.promise(ballot)
    this.accepted = { ballot, roster }
    this.#digest = undefined
  }

  decide(roster: Roster): void {
    invariant(compareRosters(roster, this.roster) > 0, 'each roster supersedes the previous one')
    this.#start(roster)
  }

  /** Forgets the cluster, in order to join another. */
  clear(): void {
    this.#start(NO_ROSTER)
    this.#views.clear()
    this.machines.clear()
    this.#size = 0
  }

  /** Merges a map's record. Returns false if there is no room for it. */
  record(view: ViewRecord): boolean {
    const known = this.#views.get(view.ring)
    if (known !== undefined && includes(known, view)) return true
    const next = mergeViews(view, known ?? view)
    const growth = sizeOf(next) - sizeOf(known)
    if (growth > 0 && this.#size + growth > MAX_RECORDED) return false
    this.#size += growth
    this.#views.set(view.ring, next)
    this.#digest = undefined
    return true
  }

  /** Marks the recorded members that are gone for good, so that nodes which join later do not wait for them. */
  markExited(hasExited: (member: ViewRecord['members'][number]) => boolean): void {
    for (const view of this.#views.values()) {
      const gone = view.members.filter((member) => !member.hasExited && hasExited(member))
      if (gone.length > 0) this.record({ ...view, members: gone.map((member) => ({ ...member, hasExited: true })) })
    }
  }

  /** Returns whether a machine votes, or may be about to. */
  mayVote(machine: number): boolean {
    return this.voters.some(({ id }) => id === machine)
  }

  get #promises(): Promises {
    const { roster, promised, accepted } = this
    const views = [...this.#views.values()].sort((a, b) => (a.ring < b.ring ? -1 : 1))
    return { roster, promised, accepted, views, machines: this.machines.sorted }
  }

  #start(roster: Roster): void {
    this.roster = roster
    this.promised = NO_BALLOT
    this.accepted = this.#digest = undefined
  }
}

/** Encodes a value that has no peer ids. */
export function encode<T>(field: Field<T>, value: T): Uint8Array {
  const writer = new ByteWriter()
  field.write(writer, value, {} as Addresses)
  return writer.toBytes()
}

/** Orders two ballots. */
export function compareBallots(a: Ballot, b: Ballot): number {
  return a.number - b.number || a.digest - b.digest
}

/** Orders two rosters. Two differ under one number only if operators have taken over on both sides of a partition. */
export function compareRosters(a: Roster, b: Roster): number {
  return a.number - b.number || crc32(encode(ROSTER, a)) - crc32(encode(ROSTER, b))
}

function sizeOf(view: ViewRecord | undefined): number {
  return view === undefined ? 0 : 1 + view.members.length
}

/** Returns whether a record has all that another has. Most merges are of that kind, and must not cost a new digest. */
function includes(known: ViewRecord, view: ViewRecord): boolean {
  const isSame = (member: ViewRecord['members'][number], i: number): boolean => {
    const ours = known.members[i]
    return ours?.machine === member.machine && ours.name === member.name && ours.hasExited === member.hasExited
  }
  const order = compareBallots(known.accepted, view.accepted)
  return (
    compareBallots(known.promised, view.promised) >= 0 && (order > 0 || (order === 0 && view.members.every(isSame)))
  )
}

function mergeViews(a: ViewRecord, b: ViewRecord): ViewRecord {
  const order = compareBallots(a.accepted, b.accepted)
  const members = new Map<number, ViewRecord['members'][number]>()
  const all = [...(order >= 0 ? a.members : []), ...(order <= 0 ? b.members : [])]
  for (const member of all.sort((x, y) => x.machine - y.machine || (x.name < y.name ? -1 : 1))) {
    const first = members.get(member.machine) ?? member
    members.set(member.machine, { ...first, hasExited: first.hasExited || member.hasExited })
  }
  const { promised } = compareBallots(a.promised, b.promised) > 0 ? a : b
  return { ring: a.ring, promised, accepted: (order > 0 ? a : b).accepted, members: [...members.values()] }
}
