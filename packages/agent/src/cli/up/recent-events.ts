import { describeLine, type UpLine } from './up-line.ts'

/** The last user event that `hearsay up` sent, and when it reached each agent. */
export interface TrackedEvent {
  readonly id: string
  readonly by: string
  /** Maps each agent's name to the delivery time in milliseconds. The entries are in order of arrival. */
  readonly arrivals: ReadonlyMap<string, number>
}

interface Group {
  readonly key: string
  readonly at: number
  readonly reporters: string[]
  text: string
}

/** Identical reports about a member are merged into one line if they arrive within this many milliseconds. */
const MERGE_WINDOW_MS = 15_000
const MAX_LINES = 200

/** The event log of the live view. Merges identical reports from several agents into one line. */
export class RecentEvents {
  readonly #groups: Group[] = []
  #lastEvent: { readonly id: string; readonly by: string; readonly arrivals: Map<string, number> } | undefined

  /** The lines of the log, oldest first. */
  get lines(): readonly { readonly at: number; readonly text: string }[] {
    return this.#groups
  }

  get lastEvent(): TrackedEvent | undefined {
    return this.#lastEvent
  }

  add(line: UpLine): void {
    if (line.type === 'state' || line.type === 'service') return
    if (line.type === 'event-sent') this.#lastEvent = { id: line.id, by: line.by, arrivals: new Map() }
    if (line.type === 'event-arrived') this.#lastEvent?.arrivals.set(line.by, line.afterMs)
    else if (line.type === 'member-event') this.#addReport(line.at, line.event, line.member, line.by)
    else this.#push({ key: '', at: line.at, reporters: [], text: describeLine(line) })
  }

  #addReport(at: number, event: string, member: string, by: string): void {
    const key = `${event} ${member}`
    const group = this.#groups.findLast((candidate) => candidate.key === key)
    if (group !== undefined && at - group.at < MERGE_WINDOW_MS && !group.reporters.includes(by)) {
      group.reporters.push(by)
      group.text = describeReport(event, member, group.reporters)
    } else this.#push({ key, at, reporters: [by], text: describeReport(event, member, [by]) })
  }

  #push(group: Group): void {
    this.#groups.push(group)
    if (this.#groups.length > MAX_LINES) this.#groups.shift()
  }
}

function describeReport(event: string, member: string, reporters: readonly string[]): string {
  return `${event} ${member}, reported by ${reporters.join(', ')}`
}
