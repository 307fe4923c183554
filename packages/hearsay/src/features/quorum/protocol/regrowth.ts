import { type Attendance, GIVE_UP_MS } from './attendance.ts'
import type { QuorumContext } from './context.ts'
import { PRESENCES } from './machine-records.ts'

/** Judges whether the platform has replaced the machines that a group without a quorum has lost. See README.md. */
export class Regrowth {
  readonly #context: QuorumContext
  readonly #attendance: Attendance
  /** By `env.now()`. */
  readonly #startedAt: number

  constructor(context: QuorumContext, attendance: Attendance) {
    this.#context = context
    this.#attendance = attendance
    this.#startedAt = context.env.now()
  }

  /** Whether this group has all the machines that it is going to get. */
  get isComplete(): boolean {
    return this.lackingMachines === 0 || this.#hasSettled
  }

  /** How many machines this group has fewer than the cluster had. */
  get lackingMachines(): number {
    const former = this.#former
    return Math.max(0, former.size - former.intersection(this.#attendance.serving).size - this.#newcomers.length)
  }

  /**
   * For how long this group has got more machines during its outage than it has seen exit, in milliseconds. Only a process
   * that has served before the outage knows which ones those are, so it is 0 for any other.
   */
  get grownForMs(): number {
    const { env, ledger } = this.#context
    const { holders, silences } = ledger
    const missing = this.#missing
    const outageMs = missing.reduce((max, id) => Math.max(max, silences.of(id) ?? 0), 0)
    const isSurvivor = this.#context.self().hasHadLease && env.now() - this.#startedAt > outageMs
    if (missing.length === 0 || !isSurvivor) return 0
    const exits = missing.filter((id) => holders.exitOf(id) !== undefined).length
    const ages = this.#newcomers.filter((id) => this.#hasNewHost(id)).map((id) => this.#presentForMs(id))
    return ages.filter((ageMs) => ageMs < outageMs).sort((a, b) => b - a)[exits] ?? 0
  }

  /** Whether the platform has given this group a machine, and wants no others, as after a scale-down during the outage. */
  get #hasSettled(): boolean {
    const { ledger, owner } = this.#context
    // A name that has never listed the missing machines cannot speak for them.
    const wereListed = this.#missing.some((id) => ledger.machines.get(id)?.isListed === true)
    return wereListed && this.grownForMs >= GIVE_UP_MS.disk && owner.isOnlyLiveListed()
  }

  /** The machines that served or voted when a quorum last knew, apart from witnesses. */
  get #former(): Set<number> {
    const { ledger } = this.#context
    const active = ledger.machines.remaining.filter((one) => one.presence === PRESENCES.active && one.witness === '')
    // An accepted forced roster has the very replacements that are being counted.
    const isForcing = (ledger.accepted?.roster.floor ?? 0) > ledger.roster.floor
    const voters = isForcing ? ledger.roster.voters : ledger.voters
    return new Set([...active, ...voters.filter(({ isWitness }) => !isWitness)].map(({ id }) => id))
  }

  get #missing(): number[] {
    return [...this.#former.difference(this.#attendance.present)]
  }

  /** A machine that merely returns is no newcomer. Otherwise, partitions alone could make a group regrow. */
  get #newcomers(): number[] {
    const { machines } = this.#context.ledger
    return [...this.#attendance.serving.difference(this.#former)].filter((id) => machines.get(id) === undefined)
  }

  #presentForMs(machine: number): number {
    const { env, peers } = this.#context
    return env.now() - Math.min(...peers.on(machine).map(({ joinedAt }) => joinedAt))
  }

  /** A process that restarts without its directory is a new machine too, but no sign that the platform reaches this group. */
  #hasNewHost(machine: number): boolean {
    const { machines } = this.#context.peers
    const others = [this.#context.self().machine, ...machines.values()].filter(({ id }) => id !== machine)
    const host = machines.get(machine)?.host
    return host !== undefined && others.every((other) => other.host !== host || this.#newcomers.includes(other.id))
  }
}
