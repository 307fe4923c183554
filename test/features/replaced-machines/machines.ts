import type { AppProcess } from '../../simulation/platforms/app-process.ts'
import { AutoscalingGroup } from '../../simulation/platforms/autoscaling-group.ts'
import { areConnected, isManaged } from '../../simulation/platforms/host.ts'
import type { Platform } from '../../simulation/platforms/platform.ts'
import { MINUTE, SECOND } from '../../simulation/whole-node/plan.ts'
import { EXCUSES, type Excuse } from './excuses.ts'
import type { MapCall } from './workload.ts'

/** Members need this long to find each other again, so a silence can seem that much longer to them. */
const RECONNECT_MS = 5 * SECOND
/** The silence after which a machine may be given up. */
export const GIVE_UP_MS: { readonly diskless: number; readonly disk: number } = {
  diskless: MINUTE - RECONNECT_MS,
  disk: 5 * MINUTE - RECONNECT_MS,
}
/** A lease certainly lasts for `minMs` after the last contact with a quorum, and has certainly ended after `maxMs`. */
const LEASE = { minMs: 2 * SECOND, maxMs: 5.5 * SECOND } as const
/** An exit shows only if its host stays reachable for long enough to refuse a connection. */
const REFUSAL_MS = 1
/** A side that has answered no call for this long does not serve. */
const IDLE_MS = 15 * SECOND
/** A fault hinders a handover for this long after its end. */
const AFTERMATH_MS = 10 * SECOND

/** The voters that a member has last named while it had a quorum. */
interface Roster {
  readonly voters: readonly Machine[]
  readonly tieBreaker: Machine | undefined
  /** Whether the record is a further voter. */
  readonly hasRecord: boolean
}

/** A disk with the processes that use it, or one process without a disk. */
export interface Machine {
  readonly hasDisk: boolean
  readonly processes: AppProcess[]
  /** Since when it has been down, hung or apart from some other machine. `Infinity` while it reaches all. */
  silentSince: number
  lastSilentAt: number
  /** Whether machines that it did not reach have answered a call, after its lease must have ended. */
  isBypassed: boolean
  /** When it, or a machine that it reaches, has last answered a call. */
  servedAt: number
  /** When it has last reached a quorum of its roster. */
  quorateAt: number
  roster: Roster
  /** The machines whose exit it has seen during its lease. */
  readonly seenExits: Set<Machine>
}

/** Follows what really happens to each machine, and derives whether its copies may be lost. */
export class Machines {
  readonly all: Machine[] = []
  readonly #platform: Platform
  readonly #byProcess = new Map<AppProcess, Machine>()
  #lastFaultAt = -Infinity
  /** The processes that had to stop during a fault, or without a successor. */
  readonly #stoppedInFault = new Set<AppProcess>()

  constructor(platform: Platform) {
    this.#platform = platform
  }

  of(process: AppProcess): Machine {
    return this.#byProcess.getOrInsertComputed(process, () => {
      const hasDisk = process.disk?.isEphemeral === false
      const known = this.all.find(({ processes }) => hasDisk && processes[0]?.disk === process.disk)
      const machine = known ?? this.#add(hasDisk)
      machine.processes.push(process)
      return machine
    })
  }

  /** Call it several times per second. */
  update(): void {
    const { running } = this.#platform.datacenter
    const present = running.map((process) => this.of(process))
    for (const machine of this.all) {
      const isCutOff = present.some((other) => isAwake(other) && !areInTouch(machine, other))
      if (!isAwake(machine) || isCutOff) {
        machine.silentSince = Math.min(machine.silentSince, this.#now)
        machine.lastSilentAt = this.#now
      } else if (this.#now - machine.lastSilentAt > RECONNECT_MS) {
        machine.silentSince = Infinity
        machine.isBypassed = false
      }
      if (isAwake(machine)) this.#updateRoster(machine)
    }
    const isHindered = (process: AppProcess): boolean =>
      process.isHung || process.instance.host.partition !== undefined || this.#lacksQuorum(this.of(process))
    if (running.some(isHindered)) this.#lastFaultAt = this.#now
  }

  onAnswer({ process }: MapCall): void {
    const server = this.of(process)
    for (const machine of this.all) {
      if (areInTouch(machine, server)) machine.servedAt = this.#now
      else if (this.#now - machine.silentSince > LEASE.maxMs) machine.isBypassed = true
    }
  }

  /** Call it just after a process has ended. */
  onExit(process: AppProcess): void {
    const machine = this.of(process)
    const cause = process.exit?.cause
    const hasSuccessor = this.#platform.datacenter.running.some(
      (other) => !other.isStopping && other.readyAt < Infinity,
    )
    if (cause !== 'shutdown') this.#lastFaultAt = this.#now
    else if (!hasSuccessor || this.#lastFaultAt > process.signaledAt - AFTERMATH_MS) this.#stoppedInFault.add(process)
    if (cause === 'power' || machine.hasDisk) return
    for (const observer of this.all) {
      const hasLease = this.#now - observer.quorateAt < LEASE.minMs
      const isWatching = (): boolean =>
        observer.processes.some(({ instance }) => areConnected(instance.host, process.instance.host))
      if (!hasLease || !isAwake(observer) || !isWatching()) continue
      observer.seenExits.add(machine)
      this.#platform.datacenter.net.setTimeout(() => isWatching() || observer.seenExits.delete(machine), REFUSAL_MS)
    }
  }

  /** Returns whether the machine's memory or disk no longer exists. */
  isDestroyed(machine: Machine): boolean {
    const { isRunning, instance } = latestOn(machine)
    if (!machine.hasDisk) return !isRunning
    return this.#platform instanceof AutoscalingGroup && instance.host.power === 'lost'
  }

  /** Returns whether a machine does not serve, while machines that it does not reach do. */
  isLeftOut(machine: Machine): boolean {
    const servesToo = isAwake(machine) && machine.servedAt > machine.silentSince + LEASE.maxMs
    return machine.isBypassed && !(servesToo && this.#now - machine.servedAt < IDLE_MS)
  }

  /** Returns why the copies on a machine may be lost, or undefined if they must be kept. */
  excuseFor(machine: Machine): Excuse | undefined {
    if (this.isDestroyed(machine)) {
      const last = latestOn(machine)
      if (last.exit?.cause !== 'shutdown') return EXCUSES.destroyed
      return this.#stoppedInFault.has(last) ? EXCUSES.stopped : undefined
    }
    const isMissed = !isAwake(machine) || this.isLeftOut(machine)
    if (isMissed && this.#isOverdue(machine)) return EXCUSES.givenUp
    return this.#mayHaveBeenOutvoted(machine) ? EXCUSES.missingQuorum : undefined
  }

  get #now(): number {
    return this.#platform.datacenter.net.now
  }

  #add(hasDisk: boolean): Machine {
    const machine: Machine = {
      hasDisk,
      processes: [],
      silentSince: Infinity,
      lastSilentAt: -Infinity,
      isBypassed: false,
      servedAt: -Infinity,
      quorateAt: -Infinity,
      roster: { voters: [], tieBreaker: undefined, hasRecord: false },
      seenExits: new Set(),
    }
    this.all.push(machine)
    return machine
  }

  #updateRoster(machine: Machine): void {
    const { node, instance } = awakeOn(machine)[0] as AppProcess
    const { hasQuorum, voters: all } = node.quorum.status()
    const voters = all.filter(({ isRecord }) => !isRecord)
    if (hasQuorum && voters.length > 0) {
      const machines = voters.map(({ host }) => this.#machineAt(host))
      const tieBreaker = machines.find(({ hasDisk }, i) => hasDisk && voters[i]?.breaksTies === true)
      machine.roster = { voters: machines, tieBreaker, hasRecord: all.length > voters.length }
    }
    const reached = machine.roster.voters.filter((voter) => areInTouch(machine, voter))
    const hasRecord = hasQuorum && !machine.isBypassed && this.#platform.datacenter.database.isSoundFrom(instance.host)
    if (isQuorum(reached, machine.roster, hasRecord)) machine.quorateAt = this.#now
  }

  /** A process that has restarted at an address takes its predecessor's vote only once it is ready. */
  #machineAt(ip: string): Machine {
    const processes = this.#platform.datacenter.processes.filter(({ instance }) => instance.ip === ip)
    return this.of(processes.findLast(({ readyAt }) => readyAt < Infinity) ?? (processes.at(-1) as AppProcess))
  }

  #lacksQuorum(machine: Machine): boolean {
    return machine.roster.voters.length > 0 && machine.quorateAt < this.#now
  }

  /** Returns whether a machine has been silent for long enough. A disk must also be missing from DNS. */
  #isOverdue(machine: Machine): boolean {
    const silenceMs = this.#now - machine.silentSince
    if (!machine.hasDisk) return silenceMs >= GIVE_UP_MS.diskless
    if (silenceMs < GIVE_UP_MS.disk) return false
    const asker = this.#platform.datacenter.running.find(({ instance }) => isManaged(instance.host))
    const listed = asker === undefined ? undefined : this.#platform.lookUp(asker.instance)
    return listed?.includes(latestOn(machine).instance.ip) === false
  }

  /** Returns whether voters that may be given up could have served without a machine, by its roster or by theirs. */
  #mayHaveBeenOutvoted(machine: Machine): boolean {
    // A machine that is down or hangs can lose its copies as soon as it wakes up.
    const isPresent = (voter: Machine): boolean =>
      voter === machine ||
      (isAwake(voter) && latestOn(voter).instance.host.partition === latestOn(machine).instance.host.partition)
    const missingFrom = ({ voters }: Roster): Machine[] =>
      voters.filter((voter) => !isPresent(voter) && !machine.seenExits.has(voter))
    const rosters = [machine.roster, ...missingFrom(machine.roster).map(({ roster }) => roster)]
    return (
      this.#lacksQuorum(machine) &&
      rosters.some((roster) => {
        const missing = missingFrom(roster)
        const areGone = missing.length > 0 && missing.every((one) => this.isDestroyed(one) || this.#isOverdue(one))
        const hasVoter = roster.voters.some(isPresent)
        return areGone && (isQuorum(missing, roster, true) || !hasVoter)
      })
    )
  }
}

/** Returns whether a machine has a process that runs and does not hang. */
export function isAwake({ processes }: Machine): boolean {
  return processes.some(({ isRunning, isHung }) => isRunning && !isHung)
}

/** Returns whether two machines can talk to each other. */
export function areInTouch(a: Machine, b: Machine): boolean {
  return isAwake(a) && isAwake(b) && areConnected(latestOn(a).instance.host, latestOn(b).instance.host)
}

function isQuorum(some: readonly Machine[], { voters, tieBreaker, hasRecord }: Roster, withRecord: boolean): boolean {
  const votes = some.length + Number(hasRecord && withRecord)
  return 2 * votes > voters.length + Number(hasRecord) || (tieBreaker !== undefined && some.includes(tieBreaker))
}

function awakeOn({ processes }: Machine): AppProcess[] {
  return processes.filter(({ isRunning, isHung }) => isRunning && !isHung)
}

function latestOn({ processes }: Machine): AppProcess {
  return processes.at(-1) as AppProcess
}
