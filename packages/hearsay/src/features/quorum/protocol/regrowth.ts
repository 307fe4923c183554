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
   * For how long this group has had more new machines than it has seen exit, in milliseconds. A process that restarts
   * without a directory is a new machine too, but no sign that the platform reaches this group.
   */
  get grownForMs(): number {
    const { holders } = this.#context.ledger
    const missing = this.#missing
    if (missing.length === 0) return 0
    const exits = missing.filter((id) => holders.exitOf(id) !== undefined).length
    const ages = this.#newcomers.map((id) => this.#presentForMs(id)).sort((a, b) => b - a)
    return ages[exits] ?? 0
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
    const own = machine === this.#context.self().machine.id ? [this.#startedAt] : []
    return env.now() - Math.min(...own, ...peers.on(machine).map(({ joinedAt }) => joinedAt))
  }
}
