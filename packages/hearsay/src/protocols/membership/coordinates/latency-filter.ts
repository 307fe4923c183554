/** One late packet in three is not believed (Ledlie, Gardner, Seltzer, section 4; the number is Serf's). */
const SAMPLES = 3

/** The usual round trip to each member: the median of the last few. */
export class LatencyFilter {
  readonly #samples = new Map<string, readonly number[]>()

  /** Takes in a round trip. @returns the median with it; of two the greater */
  filter(node: string, rtt: number): number {
    const samples = [...(this.#samples.get(node) ?? []), rtt].slice(-SAMPLES)
    this.#samples.set(node, samples)
    return [...samples].sort((a, b) => a - b)[samples.length >> 1] as number
  }

  forget(node: string): void {
    this.#samples.delete(node)
  }
}
