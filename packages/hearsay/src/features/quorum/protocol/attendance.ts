import { OUTAGE_MS } from '../../../core/outage.ts'
import type { QuorumContext } from './context.ts'
import { isDiskless, type MachineRecord, PRESENCES } from './machine-records.ts'
import { type Description, ROLES, UNFITNESS } from './messages.ts'
import { isRecord, type Machine, STORAGES } from './roster.ts'

/** How long a machine must be silent before it can be given up, in milliseconds. */
export const GIVE_UP_MS: { readonly diskless: number; readonly disk: number } = {
  diskless: 2 * OUTAGE_MS,
  disk: 10 * OUTAGE_MS,
}

/** How long a machine may take to restart its exited processes, in milliseconds. */
export const RESTART_MS: number = OUTAGE_MS / 2

type Stored = Pick<Machine, 'id' | 'storage'>

/** Knows which machines are here, and what has become of the others. It keeps their records in the ledger. */
export class Attendance {
  readonly #context: QuorumContext
  /** Whether this process has recorded that its machine leaves. It does that once, so that it never fights a sibling. */
  #hasSignedOff = false

  constructor(context: QuorumContext) {
    this.#context = context
  }

  /** The processes of this group that can answer for their machines, including this one. */
  get processes(): Description[] {
    const all = [this.#context.self(), ...this.#context.peers.known.map(({ status }) => status)]
    return all.filter(({ role }) => role !== ROLES.client)
  }

  /** The machines of this group, and the record if this process can use it. */
  get present(): Set<number> {
    const present = new Set(this.processes.map(({ machine }) => machine.id))
    const { record = 0 } = this.#context.self()
    return record === 0 ? present : present.add(record)
  }

  /** For each machine with a process that knows it: the id of the record that all such processes can use, or 0. */
  get records(): Map<number, number> {
    const records = new Map<number, number>()
    for (const { machine, role, record } of this.processes) {
      if (role !== ROLES.member || record === undefined) continue
      records.set(machine.id, (records.get(machine.id) ?? record) === record ? record : 0)
    }
    return records
  }

  /** The present machines that want to serve, and are not leaving. */
  get serving(): Set<number> {
    const isServing = ({ role, unfitness }: Description): boolean =>
      role === ROLES.member && unfitness < UNFITNESS.leaving
    return new Set(this.processes.filter(isServing).map(({ machine }) => machine.id))
  }

  /**
   * The present machines whose processes have all started since a quorum last answered the machine. The others may have
   * seen the earlier processes exit, and have gone on without them.
   */
  get restarted(): Set<number> {
    const { processes } = this
    const runOf = ({ machine, group }: Description): string => `${machine.id} ${group}`
    const answered = new Set(processes.filter(({ hasHadLease }) => hasHadLease).map(runOf))
    return new Set(processes.filter((one) => !answered.has(runOf(one))).map(({ machine }) => machine.id))
  }

  /** The names of the witnesses that have voted, and are missing. */
  get missingWitnesses(): string[] {
    const { ledger, owner } = this.#context
    const isMissing = ({ id }: MachineRecord): boolean => (ledger.silences.of(id) ?? 0) >= owner.leaseMs
    return ledger.machines.remaining.filter((one) => one.witness !== '' && isMissing(one)).map((one) => one.witness)
  }

  /** Whether a machine is missing that time alone can make this group give up. */
  get awaitsVerdict(): boolean {
    const { machines, silences } = this.#context.ledger
    const canExpire = (one: MachineRecord): boolean => one.witness === '' && (isDiskless(one) || one.isListed)
    return machines.remaining.some((one) => canExpire(one) && silences.of(one.id) !== undefined)
  }

  /** The longest silence of a disk that a `join` name has listed, in milliseconds. */
  get longestListedSilenceMs(): number {
    const { machines, silences } = this.#context.ledger
    const listed = machines.remaining.filter((one) => one.isListed && !isDiskless(one))
    return listed.reduce((max, { id }) => Math.max(max, silences.of(id) ?? 0), 0)
  }

  /** Whether {@link recordMissing} has work to do. */
  get hasVerdicts(): boolean {
    return this.#verdicts.length > 0
  }

  /** Returns whether a missing machine without a disk is known to run no process. */
  hasExited(machine: Stored): boolean {
    const { holders } = this.#context.ledger
    if (!isDiskless(machine) || this.present.has(machine.id)) return false
    if (machine.storage === STORAGES.memory && holders.hasExited(machine.id)) return true
    return holders.exitOf(machine.id) !== undefined || this.#isReplaced(machine)
  }

  /** Returns whether a container's last process has exited so recently that another may still start on its directory. */
  mayRestart(machine: Stored): boolean {
    if (machine.storage !== STORAGES.container || this.#isReplaced(machine)) return false
    const theirs = this.#context.ledger.holders.all.filter((holder) => holder.machine === machine.id)
    return theirs.some(({ remainingMs }) => remainingMs > -RESTART_MS)
  }

  /** Returns whether a machine has been silent for so long that its platform will not bring it back. */
  hasVanished(machine: Stored): boolean {
    const { ledger, owner } = this.#context
    const silentMs = ledger.silences.of(machine.id) ?? 0
    if (isDiskless(machine)) return silentMs >= GIVE_UP_MS.diskless
    if (isRecord(machine)) return silentMs >= GIVE_UP_MS.disk // a database's failover can take minutes
    const wasListed = ledger.machines.get(machine.id)?.isListed === true
    return silentMs >= GIVE_UP_MS.disk && wasListed && owner.isOnlyLiveListed()
  }

  /** Starts and ends the silences. A machine with an active lease has been heard by a voter. */
  updateSilences(): void {
    const { ledger, owner } = this.#context
    const suspectedMs = (machine: number): number => {
      const times = ledger.holders.on(machine).map(({ instance }) => owner.suspectedMs(instance))
      return times.length === 0 ? 0 : Math.min(...times)
    }
    const awaited = new Set([...ledger.machines.remaining, ...ledger.voters].map(({ id }) => id))
    ledger.silences.update(awaited, this.present.union(ledger.holders.activeMachines), suspectedMs)
  }

  /** Records this process's machine. Call it only while a quorum answers. Returns whether the ledger has changed. */
  recordSelf(): boolean {
    const { ledger, owner } = this.#context
    const { machine, role } = this.#context.self()
    const known = ledger.machines.get(machine.id)
    const hasVoted = known !== undefined || ledger.mayVote(machine.id)
    const isWitness = role === ROLES.witness && owner.isOnlyWitness() && hasVoted
    if (role !== ROLES.member && !isWitness) return false
    const isLeaving = !isWitness && !this.serving.has(machine.id)
    const hadSignedOff = this.#hasSignedOff
    this.#hasSignedOff = isLeaving
    if (isLeaving && hadSignedOff) return false
    const presence = isLeaving ? PRESENCES.away : PRESENCES.active
    const isListed = known?.isListed === true || owner.isListed()
    const witness = isWitness ? machine.name : ''
    if (known?.presence === presence && known.isListed === isListed && known.witness === witness) return false
    ledger.machines.write({ id: machine.id, presence, storage: machine.storage, isListed, witness })
    return true
  }

  /** Records what has become of the missing machines. Call it only when a quorum has just sent its ledgers. */
  recordMissing(): boolean {
    this.updateSilences()
    const verdicts = this.#verdicts
    for (const record of verdicts) this.#context.ledger.machines.write(record)
    return verdicts.length > 0
  }

  /** Gives up every missing machine, because an operator has said so. */
  giveUpMissing(): void {
    const { machines } = this.#context.ledger
    const { present } = this
    for (const one of machines.remaining) if (!present.has(one.id)) machines.write({ ...one, presence: PRESENCES.gone })
  }

  /** The records of the silent machines whose presence must change, with their new presence. */
  get #verdicts(): MachineRecord[] {
    const { machines, silences } = this.#context.ledger
    return machines.remaining.flatMap((one) => {
      if (silences.of(one.id) === undefined) return []
      const presence = this.#mayGiveUp(one) ? PRESENCES.gone : PRESENCES.away
      return presence === one.presence ? [] : { ...one, presence }
    })
  }

  #mayGiveUp(record: MachineRecord): boolean {
    const { ledger, owner } = this.#context
    if (record.witness !== '') {
      const { present } = this
      const hasSuccessor = ledger.machines.remaining.some(({ id, witness }) => witness !== '' && present.has(id))
      return hasSuccessor || owner.isRemoved(record.witness)
    }
    // A container whose processes have exited can start them again on its directory.
    const hasLostItsKeys = record.storage === STORAGES.memory ? this.hasExited(record) : this.#isReplaced(record)
    return hasLostItsKeys || this.hasVanished(record)
  }

  /** Returns whether another machine has taken the name or the address of one without a disk. */
  #isReplaced(machine: Stored): boolean {
    const { ledger, peers } = this.#context
    const known = peers.machines.get(machine.id) ?? ledger.voters.find(({ id }) => id === machine.id)
    if (known === undefined || !isDiskless(machine)) return false
    const isSuccessor = ({ id, name, address }: Machine): boolean =>
      id !== known.id && (name === known.name || address === known.address)
    return [this.#context.self(), ...peers.known.map(({ status }) => status)].some((one) => isSuccessor(one.machine))
  }
}
