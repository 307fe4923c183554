/** The time during which a client was sure that it held a lock. */
export interface Hold {
  readonly holder: string
  readonly from: number
  readonly to: number
  /** For a singleton. */
  readonly fencingToken?: number
}

/** The observations of a strong store's clients. All times are from one clock. */
export class History {
  /** The keys whose write was acknowledged, and when. */
  readonly writes: { readonly key: string; readonly at: number }[] = []
  /** The keys and service ids that a read on another agent lacked after their acknowledgment. */
  readonly staleKeys: string[] = []
  readonly staleServices: string[] = []
  /** The counter values that an acknowledged compare-and-swap wrote. */
  readonly increments: number[] = []
  readonly locks: Hold[] = []
  readonly runs: Hold[] = []
  registrations = 0
  failedRequests = 0
  /** The state at the end. */
  finalKeys: ReadonlySet<string> = new Set()
  finalCounter = 0

  /** Returns the violations of each guarantee. */
  violations(): Readonly<Record<string, readonly string[]>> {
    const increments = this.increments.toSorted((a, b) => a - b)
    const runs = this.runs.toSorted((a, b) => a.from - b.from)
    return {
      'lost acknowledged writes': this.writes.map(({ key }) => key).filter((key) => !this.finalKeys.has(key)),
      'stale reads of keys': this.staleKeys,
      'stale consistent reads of the catalog': this.staleServices,
      'lost increments': increments.filter((n, at) => n === increments[at - 1] || n > this.finalCounter).map(String),
      'locks held twice': overlaps(this.locks),
      'singleton runs that overlap': overlaps(runs),
      'fencing tokens that do not increase': runs
        .filter(({ fencingToken = 0 }, at) => fencingToken <= (runs[at - 1]?.fencingToken ?? 0))
        .map(({ holder, fencingToken }) => `${holder} with ${fencingToken}`),
    }
  }
}

function overlaps(holds: readonly Hold[]): string[] {
  let last: Hold | undefined
  return holds
    .toSorted((a, b) => a.from - b.from)
    .flatMap((hold) => {
      const found = last !== undefined && hold.from < last.to ? [`${last.holder} and ${hold.holder}`] : []
      if (last === undefined || hold.to > last.to) last = hold
      return found
    })
}
