import { checkedAmount } from './amount.ts'
import type { Cell } from './crdt.ts'
import { textAsRead } from './names.ts'
import { CAPACITY, type Estimate, Summaries, type Summary } from './summaries.ts'

/** An item that came often: `count - error` times at least, `count` times at most. */
export interface Frequent extends Estimate {
  readonly item: string
}

/**
 * What many replicas see most often. Each keeps 256 counters by Space-Saving (Metwally, Agrawal, El Abbadi, ICDT 2005), and
 * they are added when they are read (Agarwal et al., "Mergeable summaries", PODS 2012). No count is off by more than a
 * 256th of all that was added, so whatever came more often than that is listed.
 */
export class TopK {
  static readonly kind = 'top-k'
  static readonly State: typeof Summaries = Summaries
  readonly #cell: Cell<Summaries>

  constructor(cell: Cell<Summaries>) {
    this.#cell = cell
  }

  /** Counts an item. The change that is sent holds all counters of this replica. @throws OptionError */
  add(item: string, times = 1): void {
    const { state, replica } = this.#cell
    const delta = new Summaries()
    delta.replace(replica, counted(state.get(replica), textAsRead(item), checkedAmount('TopK', times)))
    this.#cell.apply(delta)
  }

  /** The most frequent items, the first one most. */
  top(most: number): Frequent[] {
    const summaries = [...this.#cell.state.all()].map(({ items }) => ({ items, unlisted: minOf(items) }))
    const names = new Set(summaries.flatMap(({ items }) => [...items.keys()]))
    return [...names]
      .map((item) => {
        const estimates = summaries.map(({ items, unlisted }) => items.get(item) ?? unlisted)
        return { item, count: sumOf(estimates, 'count'), error: sumOf(estimates, 'error') }
      })
      .sort((a, b) => b.count - a.count || (a.item < b.item ? -1 : 1))
      .slice(0, most)
  }
}

/** Space-Saving: a new item takes the place of the rarest, and its count, which may all be error. */
function counted({ total, items }: Summary, item: string, times: number): Summary {
  const counts = new Map(items)
  const known = counts.get(item) ?? minOf(items)
  if (!counts.has(item) && counts.size === CAPACITY) counts.delete(rarestOf(items))
  counts.set(item, { count: known.count + times, error: known.error })
  return { total: total + times, items: counts }
}

/** What is known of an item that is not listed: with room left it never came, else no more often than the rarest. */
function minOf(items: ReadonlyMap<string, Estimate>): Estimate {
  if (items.size < CAPACITY) return { count: 0, error: 0 }
  const count = items.get(rarestOf(items))?.count ?? 0
  return { count, error: count }
}

function rarestOf(items: ReadonlyMap<string, Estimate>): string {
  let [rarest, least] = ['', Number.POSITIVE_INFINITY]
  for (const [item, { count }] of items) if (count < least) [rarest, least] = [item, count]
  return rarest
}

function sumOf(estimates: readonly Estimate[], field: keyof Estimate): number {
  return estimates.reduce((sum, estimate) => sum + estimate[field], 0)
}
