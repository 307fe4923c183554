import type { Attendance } from './attendance.ts'
import type { QuorumContext } from './context.ts'
import type { Lease } from './lease.ts'
import { isDiskless, PRESENCES } from './machine-records.ts'
import type { RecordVoter } from './record-voter.ts'
import type { Regrowth } from './regrowth.ts'
import { isMajority, isRecord, type Roster, STORAGES, tieBreakerOf, type Voter } from './roster.ts'

/**
 * The right to change the roster. With any but `quorum`, all live members must agree.
 *
 * - `quorum`: the machines are a majority of the voters, or one of two that may go on alone.
 * - `founding`: there is no roster.
 * - `succession`: the missing voters have exited or have been replaced, and cannot have served without this group.
 * - `loss`: the same, but they may have served, so all older copies are given up.
 * - `operator`
 */
export type Authority = 'quorum' | 'founding' | 'succession' | 'loss' | 'operator'

/** An operator's wish that the live members found a cluster, or take the missing members' place. */
export type Order = 'found' | 'take over'

/** Decides what some machines may do without the others. It changes nothing. See README.md. */
export class Grounds {
  readonly #context: QuorumContext
  readonly #lease: Lease
  readonly #attendance: Attendance
  readonly #regrowth: Regrowth
  readonly #record: RecordVoter | undefined

  constructor(
    context: QuorumContext,
    lease: Lease,
    attendance: Attendance,
    regrowth: Regrowth,
    record: RecordVoter | undefined,
  ) {
    this.#context = context
    this.#lease = lease
    this.#attendance = attendance
    this.#regrowth = regrowth
    this.#record = record
  }

  /** Whether this process may count its own machine as a quorum, because the other voter knows of the process. */
  get breaksTies(): boolean {
    const tieBreaker = tieBreakerOf(this.#context.ledger.roster)
    return tieBreaker?.id === this.#context.self().machine.id && this.#lease.grantedIn >= tieBreaker.since
  }

  /** Whether this process has served, and waits for voters that cannot serve without its group. */
  get hasCurrentCopies(): boolean {
    const { machine, hasHadLease } = this.#context.self()
    const { present } = this.#attendance
    // Until the failure detector's verdicts explain the outage, any other voter may be silent.
    return hasHadLease && !this.#mayHaveServed(this.isMajority(present) ? new Set([machine.id]) : present)
  }

  /** Whether this group has no quorum, and must give up its copies unless the missing voters return. */
  get mayBeOutdated(): boolean {
    const { present } = this.#attendance
    return this.#lease.remainingMs <= 0 && !this.isMajority(present) && this.#mayHaveServed(present)
  }

  /**
   * Returns whether some machines are more than half of the voters. A container that has restarted counts only beside all
   * other machines that vote, because one of them may have seen it exit, and have gone on without a majority.
   */
  isMajority(machines: ReadonlySet<number>): boolean {
    const { roster } = this.#context.ledger
    if (!isMajority(roster, machines)) return false
    const containers = roster.voters.filter(({ storage }) => storage === STORAGES.container)
    if (containers.length === 0 || roster.voters.every((one) => isRecord(one) || machines.has(one.id))) return true
    const resumed = new Set(containers.map(({ id }) => id)).intersection(this.#attendance.restarted)
    return isMajority(roster, machines.difference(resumed))
  }

  /** Returns the record, if it votes, and some machines are a majority only together with it. */
  decisiveRecord(machines: ReadonlySet<number>): Voter | undefined {
    const record = this.#context.ledger.roster.voters.find(isRecord)
    if (record === undefined || this.isMajority(machines)) return undefined
    return this.isMajority(new Set(machines).add(record.id)) ? record : undefined
  }

  /** Returns whether some machines can grant a lease. */
  isQuorum(machines: ReadonlySet<number>): boolean {
    const isTieBroken = machines.has(this.#context.self().machine.id) && this.breaksTies
    return isTieBroken || this.isMajority(machines)
  }

  /** @param hasBegun - Whether an attempt is under way. It continues alone even if the other of two voters returns. */
  authorityOf(machines: ReadonlySet<number>, order: Order | undefined, hasBegun: boolean): Authority | undefined {
    const { owner, ledger } = this.#context
    const attendance = this.#attendance
    if (ledger.roster.id === 0) return order !== undefined || this.#mayFound ? 'founding' : undefined
    if (order === 'take over') return 'operator'
    if (this.isMajority(machines) || this.#mayGoOnAlone(machines, hasBegun)) return 'quorum'

    const missing = ledger.voters.filter((voter) => !isRecord(voter) && !machines.has(voter.id))
    const running = missing.filter((voter) => !attendance.hasExited(voter))
    if (!running.every((voter) => attendance.hasVanished(voter))) return undefined
    const mayHaveServed = this.#mayHaveServed(machines)
    if (this.#isServedElsewhere || (mayHaveServed && this.#awaitsRecord(machines))) return undefined
    // Voters that have served may have passed their votes on before they exited, or may return with the latest keys.
    const isFinal = (): boolean => owner.hasHeardAll() && !missing.some((voter) => attendance.mayRestart(voter))
    const hasNoRival = running.length === 0 && (!mayHaveServed || isFinal())
    if (!hasNoRival && !this.#hasRegrown(missing)) return undefined
    return mayHaveServed ? 'loss' : 'succession'
  }

  get #mayFound(): boolean {
    const record = this.#record
    if (record?.watch.contact === 'pending' || this.#isServedElsewhere) return false
    return this.#context.owner.mayFound(record?.hasClaim === true)
  }

  get #isServedElsewhere(): boolean {
    return this.#record !== undefined && this.#record.servingElsewhere.length > 0
  }

  /** Returns whether the record's vote may still come, and make some machines a majority. They would then keep their copies. */
  #awaitsRecord(machines: ReadonlySet<number>): boolean {
    const record = this.decisiveRecord(machines)
    if (record === undefined || this.#record?.hasLost(record.id) === true) return false
    return !this.#attendance.hasVanished(record)
  }

  /** Returns whether the platform has replaced the missing machines, and their silence has lasted. */
  #hasRegrown(missing: readonly Voter[]): boolean {
    const attendance = this.#attendance
    const hasEnded = (voter: Voter): boolean => this.#hasExitedInTime(voter) || attendance.hasVanished(voter)
    const cannotServe = !this.#mayHaveServed(attendance.present)
    const isOver = (voter: Voter): boolean => hasEnded(voter) || (cannotServe && attendance.hasExited(voter))
    return this.#regrowth.lackingMachines === 0 && missing.every(isOver)
  }

  #mayGoOnAlone(machines: ReadonlySet<number>, hasBegun: boolean): boolean {
    const { ledger, peers } = this.#context
    const { voters } = ledger.roster
    const own = this.#context.self().machine.id
    const other = voters.find(({ id }) => id !== own)
    const isOneOfTwo = voters.length === 2 && voters.some(({ id }) => id === own) && machines.has(own)
    if (!isOneOfTwo || other === undefined) return false
    if (peers.on(other.id).length > 0 && !hasBegun) return false
    const theirs = ledger.holders.on(other.id)
    if (this.breaksTies) return theirs.every(({ remainingMs }) => remainingMs <= 0)
    return theirs.length === 0 && this.#lease.state !== 'none'
  }

  /** Returns whether the voters outside a group can have changed keys without it. The record is on their side too. */
  #mayHaveServed(machines: ReadonlySet<number>): boolean {
    const { roster, accepted, voters } = this.#context.ledger
    const group = machines.difference(new Set(voters.filter(isRecord).map(({ id }) => id)))
    const unbroken = group.difference(this.#attendance.restarted)
    const canServe = (some: Roster): boolean => {
      const missing = some.voters.filter(({ id }) => !group.has(id))
      const running = new Set(missing.filter((voter) => !this.#hasExitedInTime(voter)).map(({ id }) => id))
      if (missing.every(isRecord)) return false
      // Without a majority, a group can only go on after the exits of all other voters, or if it is all of them.
      if (some.voters.some(({ id }) => unbroken.has(id)))
        return isMajority(some, running) || running.has(tieBreakerOf(some)?.id ?? -1)
      const canRestart = some.voters.some(({ storage }) => storage === STORAGES.container)
      const hasRunningMachine = missing.some((voter) => !isRecord(voter) && running.has(voter.id))
      return hasRunningMachine || (canRestart && this.#lease.state === 'none') || this.#hasSilentMembers
    }
    if (accepted === undefined) return canServe(roster)
    // An interrupted attempt has replaced the proposal on which its own verdict rested.
    const wasFoundLost = accepted.roster.lostBelow > roster.lostBelow
    return wasFoundLost || canServe(roster) || canServe(accepted.roster)
  }

  /** Whether another part of the cluster may have seen the same exits as this group. */
  get #hasSilentMembers(): boolean {
    const { present } = this.#attendance
    const active = this.#context.ledger.machines.remaining.filter(({ presence }) => presence === PRESENCES.active)
    return active.some((one) => one.witness === '' && !present.has(one.id) && !this.#attendance.hasExited(one))
  }

  /** A disk votes again as soon as it has restarted, so its exit proves nothing. */
  #hasExitedInTime(voter: Voter): boolean {
    return isDiskless(voter) && this.#context.ledger.holders.exitOf(voter.id) === 'in time'
  }
}
