import type { Listing } from './listing.ts'
import { isDiskless } from './protocol/machine-records.ts'
import type { QuorumLayer } from './protocol/quorum-layer.ts'
import { foundedAtOf, type Machine } from './protocol/roster.ts'

/** A cluster that is older than this may have keys that matter, so only an operator gives it up. In milliseconds. */
const MAX_AGE_MS = 3_600_000

/**
 * Recognizes a false start: a machine with a new disk has founded a cluster, because the machines of the existing one were
 * not listed yet. It joins that one like a copy of a directory, which keeps its files. See README.md.
 */
export class FalseStart {
  readonly #layer: QuorumLayer
  readonly #listing: Listing
  readonly #wallClock: () => number

  constructor(layer: QuorumLayer, listing: Listing, wallClock: () => number) {
    this.#layer = layer
    this.#listing = listing
    this.#wallClock = wallClock
  }

  /** A live machine of another cluster that prevails over this young one. Only DNS can show that it is the same service. */
  get suspect(): Machine | undefined {
    const { rival, peers, ledger } = this.#layer
    if (rival === undefined || !peers.isForeign(rival.status)) return undefined
    const isYoung = this.#wallClock() - foundedAtOf(ledger.roster) < MAX_AGE_MS
    return isYoung && ledger.views.size > 0 ? rival.status.machine : undefined
  }

  /** Returns the name of a member of the cluster that a machine should have joined. */
  missedBy(own: Pick<Machine, 'storage'>): string | undefined {
    const { suspect } = this
    return suspect !== undefined && !isDiskless(own) && this.#listing.listsBeside(suspect.host)
      ? suspect.name
      : undefined
  }
}
