import { MemberRows } from './member-rows.ts'

/** The median of three drops a single outlier (Ledlie, Gardner and Seltzer, section 4). The window size is Serf's. */
export const SAMPLES = 3

/** A moving median of the round-trip times to each member. */
export class LatencyFilter {
  readonly #rows: MemberRows

  /** @param rows - The storage. The filter uses the first {@link SAMPLES} numbers of each row. */
  constructor(rows: MemberRows = new MemberRows(SAMPLES)) {
    this.#rows = rows
  }

  /** Adds a sample and returns the median. With two samples, returns the larger. */
  filter(node: string, rtt: number): number {
    const row = this.#rows.getOrAdd(node).copyWithin(1, 0, SAMPLES - 1)
    row[0] = rtt
    const samples = [...row.subarray(0, SAMPLES)].filter((sample) => !Number.isNaN(sample))
    return samples.sort((a, b) => a - b)[samples.length >> 1] as number
  }

  forget(node: string): void {
    this.#rows.delete(node)
  }
}
