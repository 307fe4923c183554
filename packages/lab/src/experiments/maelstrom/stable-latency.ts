/** The history of one value. */
interface ValueHistory {
  /** When the value was acknowledged or first read, in milliseconds. */
  knownAt: number | undefined
  /** The start time of the last read that did not contain the value, in milliseconds. */
  lastAbsentAt: number | undefined
}

/**
 * Computes stable latencies as Maelstrom does with Jepsen's `set-full` checker. A value's stable latency starts when
 * the value is first acknowledged or read. It ends at the last read that lacks the value.
 */
export class StableLatency {
  readonly #seen = new Map<number, ValueHistory>()
  readonly #everRead = new Set<number>()

  /** Records a client's request to broadcast a value. Every later read is checked for the value. */
  invoke(value: number): void {
    this.#seen.set(value, { knownAt: undefined, lastAbsentAt: undefined })
  }

  /** Records the acknowledgment of a broadcast. */
  acknowledge(value: number, at: number): void {
    const seen = this.#seen.get(value)
    if (seen !== undefined) seen.knownAt ??= at
  }

  /** Records a read that returned `values`. `began` and `ended` are its start and end times, in milliseconds. */
  read(values: ReadonlySet<number>, began: number, ended: number): void {
    for (const [value, seen] of this.#seen) {
      if (values.has(value)) {
        seen.knownAt ??= ended
        this.#everRead.add(value)
      } else seen.lastAbsentAt = Math.max(began, seen.lastAbsentAt ?? began)
    }
  }

  /** Returns each known value's stable latency, in milliseconds. The results are in broadcast order. */
  latencies(): number[] {
    const latencies: number[] = []
    for (const { knownAt, lastAbsentAt } of this.#seen.values()) {
      if (knownAt !== undefined) latencies.push(Math.max(0, (lastAbsentAt ?? knownAt) - knownAt))
    }
    return latencies
  }

  /** Returns the values that were acknowledged or read, but are missing from some node's final read. */
  lost(lastReads: readonly ReadonlySet<number>[]): number[] {
    const known = [...this.#seen].filter(([, { knownAt }]) => knownAt !== undefined)
    return known.map(([value]) => value).filter((value) => lastReads.some((values) => !values.has(value)))
  }
}
