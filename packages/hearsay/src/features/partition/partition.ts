import { errorMessage } from 'hearsay-common'
import type { PeerId } from '../../core/env.ts'
import type { Drain } from '../../node/leave.ts'
import { instanceIn } from '../../node/metadata.ts'
import type { MountedProtocol, PluginContext } from '../../node/plugin.ts'
import type { Finding } from '../../transport/ports.ts'
import { quorum, type Voting } from '../quorum/index.ts'
import { describeForming, describeGrown, describeTooFew, logLasting, TAKE_OVER } from './findings.ts'
import { Majority } from './majority.ts'
import type { BrokenLink, PartitionEvent, PartitionView } from './partition-api.ts'
import type { PartitionMonitorEvent } from './protocol/events.ts'
import { mayWrite } from './protocol/may-write.ts'
import type { RepairProgress } from './protocol/messages.ts'
import type { PartitionOptions } from './protocol/options.ts'
import { PartitionMonitor } from './protocol/partition-monitor.ts'
import { PARTITION_PROTOCOL } from './protocol/protocol.ts'

/** Nodes that are started together are assumed to run within this multiple of `settleMs`. */
const START_SPREAD = 3
/** How long the cluster may have one node more than `expected`, as in a rolling deploy, before that is reported. */
const SURGE_MS = 60_000

/** The interface through which a plugin repairs and verifies its replicated data after a partition. */
export interface DataRepair {
  readonly progress: RepairProgress
  /** Resets the repair progress, because data may have diverged again. */
  restart(): void
  /** Starts the remaining comparisons with peers' replicas. */
  resume(): void
}

/**
 * Tracks whether this node is on the side of its cluster that has the quorum, and whether it is allowed to write.
 * Available as `node.partition`.
 *
 * @example
 * const node = await createNode({ partition: { expected: 3, policy: 'read-only-minority' } })
 * if (!node.partition?.mayWrite) console.log('read-only: no quorum')
 */
export class Partition {
  readonly #context: PluginContext<PartitionEvent>
  readonly #options: PartitionOptions
  readonly #voting: Voting
  readonly #mounted: MountedProtocol<PartitionMonitor, PartitionMonitorEvent>
  readonly #majority: Majority
  readonly #repairs: DataRepair[] = []
  /** From when on this node stops expecting that the other nodes start together with it. */
  #aloneAt = Number.POSITIVE_INFINITY
  /** Since when the cluster has had more members than `expected`. It is infinite while it has not. */
  #grownAt = Number.POSITIVE_INFINITY
  #isReady = false
  #view: PartitionView = { quorumStatus: 'forming', members: 1, missing: [], brokenLinks: [] }
  /** The view of the last `partition` event. */
  #announced: PartitionView = this.#view
  /** The value of `Majority.mayForm` that the quorum knows. */
  #mayForm = false

  /** @internal Use the `partition` option of `createNode()`. */
  constructor(context: PluginContext<PartitionEvent>, options: PartitionOptions) {
    const { host, membership, node } = context
    this.#context = context
    this.#options = options
    this.#voting = context.use(quorum).quorum
    this.#mounted = context.mount(
      PARTITION_PROTOCOL,
      (env, peers) =>
        new PartitionMonitor(env, peers, options, {
          instance: Number.parseInt(node.instance, 16),
          pins: membership.addresses,
          standing: () => this.#majority.standing,
          majorityAgeMs: () => this.#majority.ageMs,
          progress: () => totalProgress(this.#repairs),
        }),
    )
    this.#majority = new Majority(context, this.#voting, this.#mounted.peers, options)
    membership.requireQuorum()
    this.#voting.requireLease({
      obstacle: () => (this.#majority.mayForm ? undefined : this.#describeForming()),
      onTakeOver: () => this.acceptSize(),
    })
    this.#voting.onChange(() => this.#update())
    this.#listen()
    void context.joined.then(() => (this.#aloneAt = host.now() + START_SPREAD * options.settleMs))
    context.diagnose(() => this.#findings())
    logLasting(context, () => this.#findings())
    context.hook('drain', (drain) => this.#drain(drain))
    context.hook('close', () => this.#mounted.layer.close())
  }

  /**
   * The current quorum status, unreachable members and failed links. Returns the same object until the view is updated.
   */
  get view(): PartitionView {
    this.#context.host.reportLag()
    if (this.#majority.status !== this.#view.quorumStatus) this.#updateView()
    return this.#view
  }

  /** Whether the partition policy currently allows this node to write. */
  get mayWrite(): boolean {
    return mayWrite(this.#options.policy, this.view)
  }

  /**
   * Whether this node may pass a readiness probe. True once the node has had a majority, and its vote if it is to have
   * one, so that the cluster can lose another member. Also true if the first majority still needs more nodes after 15
   * seconds, because an orchestrator may start those only when this node is ready. It never becomes false again.
   * `createProbes()` checks it.
   */
  get isReady(): boolean {
    const hasVote = (): boolean =>
      this.#majority.status === 'majority' && this.#majority.hasLease && this.#voting.hasVote
    return (this.#isReady ||= hasVote() || this.awaitsNodes)
  }

  /** @internal Whether no majority can form until more nodes have been started or upgraded. */
  get awaitsNodes(): boolean {
    return this.#context.host.now() >= this.#aloneAt && !this.#majority.isFormed
  }

  /**
   * @internal Whether this node must serve nothing that needs a quorum, even with a lease. Any member can choose the
   * voters, but in strict mode none can fake more than half of the expected members.
   */
  get overrulesLease(): boolean {
    return this.#context.trust !== undefined && !this.#majority.allowsLease
  }

  /**
   * Declares that the unreachable members are permanently gone, so that the reachable members form the whole cluster. It
   * also starts a cluster that has fewer than `expected` nodes. If this node holds no lease, it takes over, as
   * `hearsay take-over` and `node.quorum.takeOver()` do, which can lose keys of maps. A failure is reported as a warning.
   *
   * In strict mode, call it on every reachable node. Outside strict mode, call it on only one node. In either mode, if
   * the unreachable members are still running, there can be two majorities (split brain) until the partition heals.
   *
   * @example
   * node.partition?.forgetMissing()
   */
  forgetMissing(): void {
    if (this.#majority.hasLease) return this.acceptSize()
    this.#voting.takeOver().catch((cause: unknown) => {
      const message = `forgetMissing() has failed: ${errorMessage(cause)}`
      if (!this.#context.node.isClosed) this.#context.warn({ code: 'ERR_NO_QUORUM', message, cause })
    })
  }

  /** @internal Takes the live nodes for the whole cluster, because an operator has taken over. */
  acceptSize(): void {
    this.#majority.acceptSize()
    this.#update()
  }

  /**
   * @internal Registers replicated data, so that it is repaired and verified after a partition. Each plugin with
   *   replicated data calls this method once.
   */
  healWith(repair: DataRepair): void {
    this.#repairs.push(repair)
  }

  #listen(): void {
    const context = this.#context
    const mounted = this.#mounted
    for (const type of ['member-joined', 'member-updated', 'member-gone'] as const)
      context.membership.swim.on(type, ({ member }) => {
        const instance = instanceIn(member.meta)
        if (instance !== undefined) mounted.layer.setLeft(instance, member.state === 'left')
      })
    for (const type of ['presence', 'member-joined', 'member-gone'] as const) mounted.on(type, () => this.#update())
    mounted.on('input-rejected', ({ code }) => context.countDrop(code))
    mounted.on('link-broken', ({ link, isBroken }) => {
      this.#updateView()
      context.emit({ type: 'linkBroken', link: { ...this.#namedLink(link), isBroken } })
    })
    mounted.on('healing', ({ phase, done, total }) =>
      context.emit({ type: 'healing', progress: { phase, done, total } }),
    )
    mounted.on('repair', ({ isNewRound }) => {
      for (const repair of this.#repairs) {
        if (isNewRound) repair.restart()
        repair.resume()
      }
    })
    mounted.on('healed', ({ report }) => {
      const returned = report.returned.map((peer) => this.#nameOf(peer))
      context.emit({ type: 'healed', report: { ...report, returned } })
    })
  }

  /** Renews the view, and tells the application and the quorum what has changed. */
  #update(): void {
    const context = this.#context
    const majority = this.#majority
    // A node that leaves gives its lease up, which is no partition.
    if (context.node.isClosed || this.#voting.hasRetired) return
    majority.update(this.#mounted.layer.present)
    this.#updateView()
    const view = this.#view
    const before = this.#announced
    const hasGrown = view.members > this.#options.expected
    this.#grownAt = hasGrown ? Math.min(this.#grownAt, context.host.now()) : Number.POSITIVE_INFINITY
    this.#isReady = this.isReady
    this.#announced = view
    const hasNewStatus = view.quorumStatus !== before.quorumStatus
    if (hasNewStatus) context.run(() => this.#mounted.layer.publish())
    if (hasNewStatus || view.missing.join() !== before.missing.join()) context.emit({ type: 'partition', view })
    if (majority.mayForm === this.#mayForm) return
    this.#mayForm = majority.mayForm
    this.#voting.review()
  }

  #updateView(): void {
    const { layer } = this.#mounted
    const quorumStatus = this.#majority.status
    const present = new Set(layer.present.map(({ peer }) => this.#nameOf(peer)))
    // A node that has started behind a partition has never had the heartbeats of the missing voters.
    const voters = quorumStatus === 'minority' ? this.#failedVoters() : []
    const silent = new Set(layer.missing.map((peer) => this.#nameOf(peer))).difference(present)
    const missing = silent.union(new Set(voters))
    const view: PartitionView = {
      quorumStatus,
      members: present.union(missing).size,
      missing: [...missing].sort(),
      brokenLinks: layer.brokenLinks.map((link) => this.#namedLink(link)),
    }
    if (JSON.stringify(view) !== JSON.stringify(this.#view)) this.#view = view
  }

  /** Returns the names of the voters that are no live members, apart from witnesses. */
  #failedVoters(): string[] {
    const { node } = this.#context
    const lost = this.#voting.status().voters.filter(({ isLive, isWitness }) => !isLive && !isWitness)
    return lost.map(({ name }) => name).filter((name) => node.member(name)?.status !== 'alive')
  }

  /** While this node holds no lease, the quorum has the finding. */
  #findings(): Finding[] {
    const majority = this.#majority
    const { expected } = this.#options
    if (!majority.hasLease) return []
    const { quorumStatus, members } = this.view
    if (quorumStatus === 'minority') return [describeTooFew(majority.running, expected)]
    if (quorumStatus === 'forming') return this.awaitsNodes ? [this.#describeForming()] : []
    const isSurge = members === expected + 1 && this.#context.host.now() - this.#grownAt < SURGE_MS
    return members <= expected || isSurge ? [] : [describeGrown(members, expected)]
  }

  #describeForming(): Finding {
    return describeForming(this.#majority.running, this.#options.expected, this.#mounted.peers.incompatible)
  }

  /** Waits until the quorum has handed this machine's vote over, and reports if the others still count on it. */
  async #drain(drain: Drain): Promise<void> {
    const { node } = this.#context
    const reason = await this.#voting.departed
    if (reason === undefined) return
    const advice = `if they lose their majority and no partition is to blame, ${TAKE_OVER}`
    const message = `no peer confirmed that ${node.name} has left, so the others may count it as missing: ${advice}`
    drain.report({ kind: 'vote', name: node.name, reason, isOnDisk: false, message })
  }

  #namedLink({ from, to, isOneWay }: BrokenLink<PeerId>): BrokenLink {
    return { from: this.#nameOf(from), to: this.#nameOf(to), isOneWay }
  }

  #nameOf(peer: PeerId): string {
    const { membership } = this.#context
    return membership.nameOf(peer) ?? membership.addressOf(peer)
  }
}

function totalProgress(repairs: readonly DataRepair[]): RepairProgress {
  const total = { replicas: 0, unrepaired: 0, unverified: 0 }
  for (const { progress } of repairs) {
    total.replicas += progress.replicas
    total.unrepaired += progress.unrepaired
    total.unverified += progress.unverified
  }
  return total
}
