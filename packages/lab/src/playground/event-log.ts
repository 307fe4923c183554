import type { LogEntry } from './frame.ts'

/** The events of a run, as sentences. */
export class EventLog {
  readonly entries: LogEntry[] = []
  readonly #now: () => number

  constructor(now: () => number) {
    this.#now = now
  }

  add(tone: LogEntry['tone'], text: string): void {
    this.entries.push({ id: this.entries.length, atMs: this.#now(), tone, text })
  }
}
