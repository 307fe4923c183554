import type { PluginContext, ProtocolPeers } from '../../node/plugin.ts'
import type { Voting } from '../quorum/index.ts'
import type { QuorumStatus } from './protocol/events.ts'
import type { InstanceRecord, Standing } from './protocol/messages.ts'
import type { PartitionOptions } from './protocol/options.ts'

/** Derives a node's quorum status from its lease and from `expected`. See README.md. */
export class Majority {
  readonly #context: Pick<PluginContext, 'host' | 'trust'>
  readonly #voting: Voting
  readonly #peers: ProtocolPeers
  readonly #options: PartitionOptions
  /** When this node learned that its cluster has formed, by the host's `now()`. It is infinite until then. */
  #formedAt = Number.POSITIVE_INFINITY
  /** It is never cleared. */
  #hasHadMajority = false
  /** In strict mode, more than half of this many nodes must be live. It is `expected`, except after a takeover. */
  #size: number
  /** The number of nodes with the option that are both live members and present, including this one. */
  #live = 1

  /** @param peers - The other live members with the option. */
  constructor(
    context: Pick<PluginContext, 'host' | 'trust'>,
    voting: Voting,
    peers: ProtocolPeers,
    options: PartitionOptions,
  ) {
    this.#context = context
    this.#voting = voting
    this.#peers = peers
    this.#options = options
    this.#size = options.expected
  }

  /** The majority ends on time, without a call to {@link update}. */
  get status(): QuorumStatus {
    // A lease is short, because others wait for its end. Nothing waits for the end of a majority.
    const hasQuorum = this.hasLease || this.#voting.leaseAgeMs < this.#options.missingAfterMs
    if (hasQuorum && this.allowsLease) return 'majority'
    const hasWaited = this.#context.host.now() - this.#formedAt >= this.#options.settleMs
    return this.#hasHadMajority || hasWaited ? 'minority' : 'forming'
  }

  /** The time since a quorum last confirmed this node's majority, in milliseconds. It is infinite without a majority. */
  get ageMs(): number {
    return this.status === 'majority' ? this.#voting.leaseAgeMs : Number.POSITIVE_INFINITY
  }

  get standing(): Standing {
    return { isFormed: this.isFormed, hasMajority: this.status === 'majority' }
  }

  get hasLease(): boolean {
    return this.#voting.term > 0
  }

  /** Whether a lease gives this node the majority. */
  get allowsLease(): boolean {
    return this.isFormed && (this.#context.trust === undefined || 2 * this.#live > this.#size)
  }

  get isFormed(): boolean {
    return this.#formedAt < Number.POSITIVE_INFINITY
  }

  /** The number of members with the option in the member list, including this one. */
  get running(): number {
    return this.#peers.neighbors.length + 1
  }

  /** Whether the running members may form a cluster. Members of another version may have a majority of their own. */
  get mayForm(): boolean {
    return this.running >= this.#options.expected && this.#peers.incompatible.length === 0
  }

  /** Call it when the lease, the member list or the present instances may have changed. */
  update(present: readonly InstanceRecord[]): void {
    const { expected } = this.#options
    const peers = this.#peers
    // Relayed heartbeats can be forged, and the member list is outdated after a pause.
    this.#live = 1 + present.filter(({ peer, instanceId }) => peers.instanceOf(peer) === instanceId).length
    this.#size = Math.max(this.#size, Math.min(expected, this.#live))
    const hadExpectedSize = this.#voting.machineCount >= expected && peers.incompatible.length === 0
    const forms = this.hasLease && (this.mayForm || hadExpectedSize)
    if (forms || present.some(({ isFormed }) => isFormed)) this.#form()
    this.#hasHadMajority ||= this.status === 'majority'
  }

  /** Takes the live nodes for the whole cluster, because an operator has said so. */
  acceptSize(): void {
    this.#size = Math.min(this.#size, this.#live)
    this.#form()
  }

  #form(): void {
    this.#formedAt = Math.min(this.#formedAt, this.#context.host.now())
  }
}
