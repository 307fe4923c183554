import { GIVE_UP_MS } from './attendance.ts'
import type { QuorumContext } from './context.ts'
import { areTwins, reviewKinship } from './kinship.ts'
import type { KnownPeer } from './peers.ts'

/** Finds the processes for which this one must stand back. See README.md. */
export class Rivals {
  /** The peer that shows this process's directory to be a copy. Once the copied maps are open, {@link review} never clears it. */
  original: KnownPeer | undefined
  /** See `Status.usedSeconds`. */
  usedSeconds: number | undefined
  /** Whether a twin has not shown yet that it has heard of this process. It may be a dead process of this very directory. */
  awaitsTwin = false
  readonly #context: QuorumContext
  /** Since when this process has been stranded, by `env.now()`. It is infinite while it is not. */
  #strandedSince = Number.POSITIVE_INFINITY

  constructor(context: QuorumContext) {
    this.#context = context
  }

  /** The original of this process's directory, or else a live member of a cluster that prevails. */
  get first(): KnownPeer | undefined {
    return this.original ?? this.#context.peers.heard.find((peer) => this.prevails(peer))
  }

  /** See `Status.isStranded`. */
  get isStranded(): boolean {
    return this.#strandedSince < Number.POSITIVE_INFINITY
  }

  setStranded(isStranded: boolean): void {
    const now = this.#context.env.now()
    this.#strandedSince = isStranded ? Math.min(this.#strandedSince, now) : Number.POSITIVE_INFINITY
  }

  /**
   * Returns whether a peer belongs to a cluster that prevails. That is the one with the lower id, unless it is stranded.
   * A stranded group first waits for its own voters, which often return together with the other cluster.
   */
  prevails({ status, joinedAt }: KnownPeer): boolean {
    const { env, ledger, peers } = this.#context
    if (!peers.isForeign(status)) return false
    const isOlder = status.cluster < ledger.roster.id
    if (status.isStranded) return isOlder && this.isStranded
    return isOlder || env.now() - Math.max(joinedAt, this.#strandedSince) >= GIVE_UP_MS.diskless
  }

  /** Returns whether a live peer has had a quorum in a cluster that prevails over a given one. */
  isOutranked(cluster: number): boolean {
    return this.#context.peers.heard.some(
      ({ status }) => status.hasHadLease && status.cluster > 0 && status.cluster < cluster && !status.isStranded,
    )
  }

  /** Updates the fields above, and the kinship of the peers. Call it when a status or the roster's takeover has changed. */
  review(): void {
    const { ledger, owner, peers } = this.#context
    const self = this.#context.self()
    const ofThisCluster = peers.heard.filter(({ status }) => !peers.isForeign(status))
    const twins = ofThisCluster.filter(({ status }) => areTwins(self, status))
    this.usedSeconds = twins.length === 0 ? undefined : (this.usedSeconds ?? owner.usedSeconds())
    this.awaitsTwin = twins.length > 0 && twins.every(({ status }) => status.usedSeconds === undefined)
    const original = reviewKinship({ ...self, usedSeconds: this.usedSeconds }, ledger.roster.takeover, ofThisCluster)
    this.original = original ?? (self.isOpen ? this.original : undefined)
  }
}
