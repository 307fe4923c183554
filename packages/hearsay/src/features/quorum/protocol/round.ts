import type { Holder } from './holders.ts'
import type { Ledger } from './ledger.ts'
import type { Vote } from './messages.ts'
import type { Roster } from './roster.ts'

/** A process's answer that counts. */
interface Answered extends Vote {
  readonly machine: number
  /** The other processes whose leases were active at some time since the round began. Undefined in a mere renewal. */
  readonly active: readonly number[] | undefined
}

/** One request to the voters, and their answers. */
export class Round {
  readonly number: number
  /** The roster under which the round began. It counts under no other. */
  readonly roster: Roster
  /** This process's request for a lease. */
  readonly lease: Holder | undefined
  /** Whether the request carries the whole ledger. */
  readonly isFull: boolean
  /** When the round began, by the clock that advances during a pause, and by the wall clock. */
  readonly sentAt: number
  readonly wallSentAt: number
  /** All processes that have answered, whether or not they vote. */
  readonly responders: Set<number> = new Set()
  readonly #ledger: Ledger
  readonly #answers = new Map<number, Answered>()

  constructor(
    number: number,
    ledger: Ledger,
    lease: Holder | undefined,
    isFull: boolean,
    clocks: { elapsed(): number; wallClock(): number },
  ) {
    this.number = number
    this.roster = ledger.roster
    this.#ledger = ledger
    this.lease = lease
    this.isFull = isFull
    this.sentAt = clocks.elapsed()
    this.wallSentAt = clocks.wallClock()
  }

  onVote(instance: number, answer: Answered): void {
    this.#answers.set(instance, answer)
  }

  /**
   * Returns the machines that have answered.
   * @param own - The machine of this process.
   * @param counts - Which answers count. Default: all.
   */
  machines(own: number, counts: (answer: Answered) => boolean = () => true): Set<number> {
    const { voters } = this.roster
    const machines = new Set<number>()
    const answers = [...this.#answers.values()].filter(counts)
    const isAnswered = ({ instance }: { instance: number }): boolean => {
      const theirs = this.#answers.get(instance)
      return theirs !== undefined && counts(theirs)
    }
    // A machine that may forget its answer is safe only where it cannot form a quorum with one that never had it.
    const mayForget = (machine: number): boolean =>
      voters.length === 2
        ? answers.some((other) => other.isDurable && voters.some(({ id }) => id === other.machine))
        : voters.length === 1 && machine === own
    for (const { machine, isDurable, siblings } of answers) {
      const isSafe =
        isDurable || (this.isFull && mayForget(machine) && this.#ledger.holders.on(machine).every(isAnswered))
      if (isSafe && siblings.every((instance) => isAnswered({ instance }))) machines.add(machine)
    }
    return machines
  }
}
