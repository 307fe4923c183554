import { ALL_KEYS, FIRST_KEY, type KeyRange } from './keys.ts'
import { PrefixMap } from './prefix-map.ts'

/** The key ranges that a comparison has not processed yet, for one priority level. Each list is in key order. */
export interface RangeLevel {
  readonly priority: number
  /** Ranges whose fingerprints are unknown. */
  toCompare: KeyRange[]
  /** The differing ranges that are small enough to fetch without another split. */
  toFetch: KeyRange[]
}

/** The key ranges, grouped by repair priority. The highest priority comes first. */
export type PriorityRanges = readonly { readonly priority: number; readonly ranges: readonly KeyRange[] }[]

/**
 * Divides the key space into ranges by priority. `priorities` maps key prefixes to priorities, and a key that matches
 * no prefix has priority 0.
 */
export function priorityRanges(priorities: Readonly<Record<string, number>>): PriorityRanges {
  const byPrefix = new PrefixMap(priorities)
  const bounds = Object.keys(priorities).flatMap((prefix) => (prefix > FIRST_KEY ? [prefix, `${prefix}\uffff`] : []))
  const sorted = [...new Set([ALL_KEYS.from, ...bounds])].sort()
  const levels = new Map<number, KeyRange[]>()
  for (const [i, from] of sorted.entries()) {
    const outer = Object.entries(priorities).filter(([prefix]) => from !== `${prefix}\uffff`)
    const priority = (from.endsWith('\uffff') ? new PrefixMap(Object.fromEntries(outer)) : byPrefix).of(from) ?? 0
    levels.set(priority, [...(levels.get(priority) ?? []), { from, to: sorted[i + 1] ?? '' }])
  }
  return [...levels].map(([priority, ranges]) => ({ priority, ranges })).sort((a, b) => b.priority - a.priority)
}

/** The work that remains in one comparison, by priority. */
export class RangeQueue {
  readonly #all: PriorityRanges
  #levels: RangeLevel[]

  constructor(all: PriorityRanges) {
    this.#all = all
    this.#levels = all.map(toLevel)
  }

  /** The highest-priority level that still has work. */
  get current(): RangeLevel | undefined {
    while (this.#levels[0]?.toCompare.length === 0 && this.#levels[0].toFetch.length === 0) this.#levels.shift()
    return this.#levels[0]
  }

  /**
   * Schedules another comparison of every range whose priority is above `priority`. This keeps new high-priority writes
   * from waiting behind a backlog.
   */
  repeatAbove(priority: number): void {
    if (this.current?.priority !== priority) return
    this.#levels = [...this.#all.filter((level) => level.priority > priority).map(toLevel), ...this.#levels]
  }
}

function toLevel({ priority, ranges }: PriorityRanges[number]): RangeLevel {
  return { priority, toCompare: [...ranges], toFetch: [] }
}

/** Merges two lists of disjoint ranges into one list, in key order. */
export function mergeRanges(a: readonly KeyRange[], b: readonly KeyRange[]): KeyRange[] {
  return [...a, ...b].sort((x, y) => (x.from < y.from ? -1 : 1))
}
