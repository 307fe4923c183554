import type { Attendance } from './attendance.ts'
import type { QuorumContext } from './context.ts'
import { PRESENCES } from './machine-records.ts'

/** Judges whether the platform has replaced the machines that a group without a quorum has lost. See README.md. */
export class Regrowth {
  readonly #context: QuorumContext
  readonly #attendance: Attendance

  constructor(context: QuorumContext, attendance: Attendance) {
    this.#context = context
    this.#attendance = attendance
  }

  /** How many machines this group has fewer than the cluster had. */
  get lackingMachines(): number {
    const former = this.#former
    return Math.max(0, former.size - former.intersection(this.#attendance.serving).size - this.#newcomers.length)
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

  /** A machine that merely returns is no newcomer. Otherwise, partitions alone could make a group regrow. */
  get #newcomers(): number[] {
    const { machines } = this.#context.ledger
    return [...this.#attendance.serving.difference(this.#former)].filter((id) => machines.get(id) === undefined)
  }
}
