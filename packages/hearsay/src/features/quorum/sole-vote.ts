import type { Host } from '../../host/host.ts'
import type { QuorumLayer } from './protocol/quorum-layer.ts'
import type { Roster } from './protocol/roster.ts'

/** A process that could not run for this long may have missed what its siblings did, in milliseconds. */
const PAUSE_MS = 500

type Clocks = Pick<Host, 'elapsed' | 'now'>

/** Notices if a sole voter has lost its vote in changes in which its directory took no part. That is then an old copy. */
export class SoleVote {
  readonly #layer: QuorumLayer
  readonly #clocks: Clocks
  #roster: Roster
  /** This process's total time in pauses when it learned of {@link #roster}. It never decreases. */
  #pausedMs: number
  /** Whether the machine has had another process since then. */
  #hasHadSibling = false

  constructor(layer: QuorumLayer, clocks: Clocks) {
    this.#layer = layer
    this.#clocks = clocks
    this.#roster = layer.ledger.roster
    this.#pausedMs = clocks.elapsed() - clocks.now()
  }

  /** Call it after each change. Returns whether that has shown a machine's vote to have been bypassed. */
  onChange(machine: number): boolean {
    const { ledger, peers } = this.#layer
    const earlier = this.#roster
    const later = ledger.roster
    const hasSibling = peers.on(machine).length > 0
    this.#hasHadSibling ||= hasSibling
    if (later === earlier) return false
    const pausedMs = this.#clocks.elapsed() - this.#clocks.now()
    const maySiblingHaveVoted = this.#hasHadSibling && pausedMs - this.#pausedMs >= PAUSE_MS
    this.#roster = later
    this.#pausedMs = pausedMs
    this.#hasHadSibling = hasSibling
    const votes = ({ voters }: Roster): boolean => voters.some(({ id }) => id === machine)
    const wasSoleVoter = earlier.voters.length === 1 && votes(earlier)
    const hasMissedChanges = later.floor === earlier.floor && later.number > earlier.number + 1
    return wasSoleVoter && hasMissedChanges && !votes(later) && !maySiblingHaveVoted
  }
}
