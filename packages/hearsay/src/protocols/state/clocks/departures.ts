import { type Causality, VersionVector } from './version-vector.ts'

/** What a member says of what it knows. */
export interface HistoryReport {
  /** What it has seen. */
  readonly seen: VersionVector
  /** The {@link Departures.settled} of that member. */
  readonly settled: readonly string[]
}

/**
 * Finds out which entries of departed replicas may be dropped from the vectors by which members tell one another what they
 * have seen. An entry says nothing once all members have the same number there for ever; it may go once all know that, so
 * that nobody takes a missing entry for a history not seen. README.md has the proof and its conditions. One object serves
 * one agreed set of members: when that changes, begin a new one.
 */
export class Departures {
  readonly #members: ReadonlySet<string>
  readonly #reports = new Map<string, HistoryReport>()
  readonly #settled: Set<string>
  readonly #forgettable = new Set<string>()

  /**
   * @param members all that still write, this one included
   * @param settled what was settled among the members before; a newcomer takes it over with its first state
   */
  constructor(members: Iterable<string>, settled: Iterable<string> = []) {
    this.#members = new Set(members)
    this.#settled = new Set(settled)
  }

  /** Departed replicas of which every member has seen everything. */
  get settled(): string[] {
    return [...this.#settled].sort()
  }

  /** Hears what a member (or this one itself) knows by now. Who is no member is not heard. */
  hear(member: string, report: HistoryReport): void {
    if (!this.#members.has(member)) return
    this.#reports.set(member, report)
    for (const name of report.settled) this.#settled.add(name)
    if (this.#reports.size < this.#members.size) return
    const reports = [...this.#reports.values()]
    for (const name of report.seen.replicas()) if (this.#isSeenByAll(name, reports)) this.#settled.add(name)
    for (const name of this.#settled) {
      if (reports.every(({ settled }) => settled.includes(name))) this.#forgettable.add(name)
    }
  }

  /** How two members' vectors stand to one another, whichever of them was pruned. */
  compare(a: VersionVector, b: VersionVector): Causality {
    return without(a, this.#settled).compare(without(b, this.#settled))
  }

  /** A vector to send or keep, without what nobody needs any more. */
  prune(vector: VersionVector): VersionVector {
    return without(vector, this.#forgettable)
  }

  #isSeenByAll(name: string, reports: readonly HistoryReport[]): boolean {
    const [first] = reports
    return !this.#members.has(name) && reports.every(({ seen }) => seen.get(name) === first?.seen.get(name))
  }
}

function without(vector: VersionVector, names: ReadonlySet<string>): VersionVector {
  const kept = vector.replicas().filter((name) => !names.has(name))
  return new VersionVector(kept.map((name) => [name, vector.get(name)]))
}
