/** The median of three drops a single outlier (Ledlie, Gardner and Seltzer, section 4). The window size is Serf's. */
const SAMPLES = 3

/** A moving median of the round-trip times to each member. */
export class LatencyFilter {
  readonly #samples = new Map<string, readonly number[]>()

  /** Adds a sample and returns the median. With two samples, returns the larger. */
  filter(node: string, rtt: number): number {
    const samples = [...(this.#samples.get(node) ?? []), rtt].slice(-SAMPLES)
    this.#samples.set(node, samples)
    return [...samples].sort((a, b) => a - b)[samples.length >> 1] as number
  }

  forget(node: string): void {
    this.#samples.delete(node)
  }
}
