/** A timestamped observation from an agent. */
export type Entry =
  | { readonly at: number; readonly kind: 'event'; readonly name: string; readonly payload: string }
  | { readonly at: number; readonly kind: 'failed' | 'left' | 'suspected'; readonly member: string }
  | { readonly at: number; readonly kind: 'warning'; readonly text: string }

/** An entry without its timestamp. */
export type NewEntry = Entry extends infer E ? (E extends Entry ? Omit<E, 'at'> : never) : never

/** Maximum entries per agent. A healthy run has a few hundred. */
const MAX_ENTRIES = 50_000

/** Everything that one agent has reported, across restarts. */
export class Journal {
  readonly #entries: Entry[] = []

  add(entry: NewEntry): void {
    if (this.#entries.length === MAX_ENTRIES) throw new Error(`an agent reported more than ${MAX_ENTRIES} entries`)
    this.#entries.push({ ...entry, at: performance.now() })
  }

  /** Returns when the agent first delivered an event, if it did. */
  deliveredAt(name: string): number | undefined {
    return this.#entries.find((entry) => entry.kind === 'event' && entry.name === name)?.at
  }

  /** Returns the base64 payload of every delivery of an event. */
  payloads(name: string): string[] {
    return this.#entries.flatMap((entry) => (entry.kind === 'event' && entry.name === name ? [entry.payload] : []))
  }

  /** Returns the members that the agent has reported as failed or suspected since the given time. */
  accused(label: 'failed' | 'suspected', since: number): string[] {
    return this.#entries.flatMap((entry) => (entry.kind === label && entry.at >= since ? [entry.member] : []))
  }

  logWarnings(since: number): string[] {
    return this.#entries.flatMap((entry) => (entry.kind === 'warning' && entry.at >= since ? [entry.text] : []))
  }
}
