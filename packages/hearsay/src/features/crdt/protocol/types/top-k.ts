import { invalidOption } from 'hearsay-common'
import { addWithinLimit, validateAmount, writerWithRoom } from './amount.ts'
import type { ReplicaContext } from './crdt.ts'
import { checkKey } from './names.ts'
import {
  CAPACITY,
  type CountEstimate,
  type ItemCounters,
  rarestOf,
  sumCounters,
  TopKState,
  unlistedEstimate,
} from './top-k-state.ts'

/** An item that occurred at least `count - error` times and at most `count` times. */
export interface FrequentItem extends CountEstimate {
  readonly item: string
}

/**
 * Tracks the most frequent items across all replicas. The error in each count is at most 1/256 of the total of all
 * counts. Every item whose share of the total exceeds 1/256 is therefore listed.
 *
 * Each replica keeps 256 Space-Saving counters (Metwally, Agrawal, El Abbadi, ICDT 2005), which are summed on read
 * (Agarwal et al., "Mergeable summaries", PODS 2012).
 *
 * @example
 * const searches = node.crdt('searches', TopK).value
 * searches.add('gossip')
 * searches.top(10) // [{ item: 'gossip', count: 1, error: 0 }]
 */
export class TopK {
  static readonly kind = 'top-k'
  static readonly State: typeof TopKState = TopKState
  readonly #context: ReplicaContext<TopKState>

  constructor(context: ReplicaContext<TopKState>) {
    this.#context = context
  }

  /**
   * Counts an item. The resulting delta contains all of this replica's counters.
   * @throws {HearsayError} `ERR_BAD_OPTION` unless `times` is a positive integer.
   */
  add(item: string, times = 1): void {
    const context = this.#context
    const writer = writerWithRoom(context, validateAmount('TopK', times), (id) => context.state.progressOf(id))
    const delta = new TopKState()
    delta.replace(writer, addToCounters(context.state.get(writer), checkKey(item), times))
    addWithinLimit(context, times, () => context.apply(delta))
  }

  /** Returns up to `limit` items, most frequent first. */
  top(limit: number): FrequentItem[] {
    if (!(typeof limit === 'number' && limit >= 0)) throw invalidOption('TopK.limit', limit, 'a number from 0')
    return sumCounters(this.#context.state.all()).slice(0, limit)
  }
}

/** Counts an item with the Space-Saving algorithm. If all counters are in use, a new item replaces the rarest item. */
function addToCounters({ total, items }: ItemCounters, item: string, times: number): ItemCounters {
  const counts = new Map(items)
  const known = counts.get(item) ?? unlistedEstimate(items)
  if (!counts.has(item) && counts.size === CAPACITY) counts.delete(rarestOf(items))
  counts.set(item, { count: known.count + times, error: known.error })
  return { total: total + times, items: counts }
}
