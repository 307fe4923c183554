import { type Causality, VersionVector } from './version-vector.ts'

/** One member's report of the history that it has observed. */
export interface HistoryReport {
  /** The member's version vector. */
  readonly seen: VersionVector
  /** The member's {@link VersionVectorPruner.settled} list. */
  readonly settled: readonly string[]
}

/**
 * Determines when the entries of departed replicas can be removed from version vectors.
 *
 * An entry is redundant once all members have the same final count for it. It can be removed once all members know
 * that, so that none mistakes a missing entry for unseen history. See README.md for the proof and its assumptions. An
 * instance is valid for one agreed member set; create a new one when the set changes.
 */
export class VersionVectorPruner {
  readonly #members: ReadonlySet<string>
  readonly #reports = new Map<string, HistoryReport>()
  readonly #settled: Set<string>
  readonly #removable = new Set<string>()

  /**
   * @param members - All replicas that still write, including this one.
   * @param settled - The previously settled replicas. A new member receives this list with its initial state.
   */
  constructor(members: Iterable<string>, settled: Iterable<string> = []) {
    this.#members = new Set(members)
    this.#settled = new Set(settled)
  }

  /** Departed replicas whose events every member has seen. */
  get settled(): string[] {
    return [...this.#settled].sort()
  }

  /** Records a member's latest report, including this node's own. Reports from non-members are ignored. */
  addReport(member: string, report: HistoryReport): void {
    if (!this.#members.has(member)) return
    this.#reports.set(member, report)
    for (const name of report.settled) this.#settled.add(name)
    if (this.#reports.size < this.#members.size) return
    const reports = [...this.#reports.values()]
    for (const name of report.seen.replicas()) if (this.#isSeenByAll(name, reports)) this.#settled.add(name)
    for (const name of this.#settled) {
      if (reports.every(({ settled }) => settled.includes(name))) this.#removable.add(name)
    }
  }

  /** Compares two members' vectors, whether or not either has been pruned. */
  compare(a: VersionVector, b: VersionVector): Causality {
    return without(a, this.#settled).compare(without(b, this.#settled))
  }

  /** Returns a copy of the vector without the removable entries. */
  prune(vector: VersionVector): VersionVector {
    return without(vector, this.#removable)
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
