import { listNames } from 'hearsay-common'
import type { PeerId } from '../../core/env.ts'
import type { Drain } from '../../node/leave.ts'
import type { PluginContext, ProtocolPeers } from '../../node/plugin.ts'
import type { RepairProgress } from './protocol/messages.ts'
import type { PartitionOptions } from './protocol/options.ts'
import { PartitionGuard } from './protocol/partition-guard.ts'
import { PARTITION_PROTOCOL } from './protocol/protocol.ts'
import type { Finding } from '../../transport/ports.ts'
import { watchIncompatible } from '../../plugin-api/context.ts'
import type { Identity } from '../../plugin-api/snapshot-records.ts'
import { FormerVoters } from './former-voters.ts'
import type { BrokenLink, PartitionEvent, PartitionView } from './partition-api.ts'

/** A node that has waited this long for its first majority reports a finding. */
const SLOW_START_MS = 5000
/** Nodes that are started together are assumed to run within this multiple of `settleMs`. */
const START_SPREAD = 3
/** How long the cluster may have one voter more than `expected`, as in a rolling deploy, before that is reported. */
const SURGE_MS = 60_000
/** A finding is logged once it has lasted from one check to the next. Most end by themselves before that. */
const LOG_CHECK_MS = 15_000
const FORGET_MISSING =
  'call node.partition.forgetMissing() or run "hearsay forget-missing" on one node, or in strict mode on each'

/** The interface through which a plugin repairs and verifies its replicated data after a partition. */
export interface DataRepair {
  readonly progress: RepairProgress
  /** Resets the repair progress, because data may have diverged again. */
  restart(): void
  /** Starts the remaining comparisons with peers' replicas. */
  resume(): void
}

/** The guard's calls to the quorum of maps, singletons and rings. */
interface QuorumHooks {
  awaitFormerVoters(names: readonly string[]): void
  onForgetMissing(): void
}

/**
 * Tracks whether this node is in the majority of its cluster and whether it is allowed to write. Available as
 * `node.partition`.
 *
 * @example
 * const node = await createNode({ partition: { expected: 3, policy: 'read-only-minority' } })
 * if (!node.partition?.mayWrite) console.log('read-only: no quorum')
 */
export class Partition {
  readonly #context: PluginContext<PartitionEvent>
  readonly #guard: PartitionGuard
  readonly #repairs: DataRepair[] = []
  #quorum: QuorumHooks | undefined
  readonly #peers: ProtocolPeers
  readonly #former: FormerVoters
  /** From when on this node stops expecting that the other nodes start together with it. */
  #aloneAt = Number.POSITIVE_INFINITY
  #isReady = false
  #sourceView: PartitionView<PeerId> | undefined
  #view: PartitionView = { quorumStatus: 'forming', members: 0, missing: [], brokenLinks: [] }

  /** @internal Use the `partition` option of `createNode()`. */
  constructor(context: PluginContext<PartitionEvent>, { policy, ...options }: PartitionOptions) {
    this.#context = context
    const settings = { ...options, policy: typeof policy === 'function' ? () => policy(this.view) : policy }
    const progress = (): RepairProgress => totalProgress(this.#repairs)
    const { host, membership, node } = context
    membership.requireQuorum()
    const mounted = context.mount(
      PARTITION_PROTOCOL,
      (env, peers) =>
        new PartitionGuard(env, peers, settings, progress, membership.addresses, {
          instance: Number.parseInt(node.instance, 16),
          isStrict: context.trust !== undefined,
          isSameHost: (a, b) => membership.isSameHost(a, b),
          liveInstances: () =>
            new Set(
              peers.neighbors.filter((peer) => !this.#guard.ignored.has(peer)).map((peer) => peers.instanceOf(peer)),
            ),
        }),
    )
    mounted.on('input-rejected', ({ code }) => context.countDrop(code))
    mounted.on('vote', () => (this.#isReady ||= this.#guard.hasVote))
    this.#guard = mounted.layer
    this.#peers = mounted.peers
    void context.joined.then(() => (this.#aloneAt = host.now() + START_SPREAD * options.settleMs))
    this.#guard.setMayBootstrap(false)
    const former = (this.#former = new FormerVoters(context))
    mounted.on('voters', (event) => former.save(event))
    const update = (): void => this.#guard.setMayBootstrap(!this.#mayHaveRival)
    const watchFormer = (): void => {
      update()
      const silent = former.silent()
      // Without stored votes, only a majority of the guard shows that no node's snapshot has voters that run elsewhere.
      const awaited = silent.length > 0 ? silent.map(([name]) => name) : ['the voters in its snapshot']
      this.#quorum?.awaitFormerVoters(former.areRestored && context.settings.dataDir === undefined ? awaited : [])
      for (const voter of silent) former.check(voter).catch(() => {}) // it stays silent
      if (former.areRestored) host.schedule(options.periodMs, watchFormer)
    }
    void context.joined.then(watchFormer)
    watchIncompatible(context, mounted.peers, () => void context.joined.then(update))
    mounted.on('voter-missing', ({ instanceId, peer }) =>
      membership.liveness.probe({ name: this.#nameOf(peer), peer }, () => this.#guard.onRefused(instanceId)),
    )
    const startedAt = host.now()
    let grownAt = Number.POSITIVE_INFINITY
    mounted.on('voters', () => {
      grownAt = this.#guard.view.members > options.expected ? Math.min(grownAt, host.now()) : Number.POSITIVE_INFINITY
    })
    const findings = (): Finding[] => {
      const { view } = this
      const { expected } = options
      if (view.quorumStatus === 'minority') return [describeMinority(view)]
      if (view.quorumStatus === 'majority') {
        const isSurge = view.members === expected + 1 && host.now() - grownAt < SURGE_MS
        return view.members <= expected || isSurge ? [] : [describeGrown(view, expected)]
      }
      if (host.now() - startedAt < SLOW_START_MS) return []
      const running = mounted.peers.neighbors.length + 1
      const silent = running < expected ? [] : former.silent()
      return [silent.length > 0 ? describeSilent(silent) : describeForming(running, expected)]
    }
    context.diagnose(findings)
    logLasting(context, findings)
    mounted.on('partition', ({ view }) => context.emit({ type: 'partition', view: this.#namedView(view) }))
    mounted.on('link-broken', ({ link, isBroken }) => {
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
    const departed = new Promise<void>((resolve) => mounted.on('departed', () => resolve()))
    context.hook('drain', (drain) => this.#drain(drain, departed))
    context.hook('close', () => this.#guard.close())
  }

  /**
   * The current quorum status, unreachable members and failed links. Returns the same object until the view is updated.
   */
  get view(): PartitionView {
    this.#context.host.reportLag()
    const { view } = this.#guard
    if (view !== this.#sourceView) {
      this.#sourceView = view
      this.#view = this.#namedView(view)
    }
    return this.#view
  }

  /** Whether the partition policy currently allows this node to write. */
  get mayWrite(): boolean {
    this.#context.host.reportLag()
    return this.#guard.mayWrite
  }

  /**
   * Whether this node may pass a readiness probe. True once the node has had its vote, so that the cluster can lose
   * another member. Also true if the first majority still needs more nodes after 15 seconds, because an orchestrator
   * may start those only when this node is ready. It never becomes false again. `createProbes()` checks it.
   */
  get isReady(): boolean {
    return (this.#isReady ||= this.awaitsNodes)
  }

  /** @internal Whether no majority can form until more nodes have been started or upgraded. */
  get awaitsNodes(): boolean {
    const isBlocked = this.#guard.view.quorumStatus === 'forming' && this.#mayHaveRival
    return this.#context.host.now() >= this.#aloneAt && (isBlocked || this.#guard.awaitsNodes)
  }

  /**
   * @internal Whether this node must serve nothing that needs a quorum, even with a lease. Any member can choose the
   * voters, but in strict mode none can fake this guard's majority.
   */
  get overrulesLease(): boolean {
    return this.#context.trust !== undefined && this.#guard.view.quorumStatus !== 'majority'
  }

  /** Whether members of another version, or former voters, may have a majority of their own. */
  get #mayHaveRival(): boolean {
    return this.#peers.incompatible.length > 0 || this.#former.silent().length > 0
  }

  /** @internal Whether this node is a voter, and reaches a majority. */
  get hasVote(): boolean {
    return this.#guard.hasVote
  }

  /**
   * Declares that the unreachable members are permanently gone, so that the reachable members form the whole cluster. It
   * also starts a cluster that has fewer than `expected` nodes, or that waits for the voters in its snapshots. If
   * this node's maps, singletons or rings have no quorum, it also calls `node.quorum.takeOver()`.
   *
   * In strict mode, call it on every reachable node. Outside strict mode, call it on only one node. In either mode, if
   * the unreachable members are still running, there can be two majorities (split brain) until the partition heals.
   *
   * @example
   * node.partition?.forgetMissing()
   */
  forgetMissing(): void {
    this.#context.run(() => this.#guard.removeMissing())
    this.#quorum?.onForgetMissing()
  }

  /** @internal Called by the quorum plugin, which only some nodes have. */
  connect(quorum: QuorumHooks): void {
    this.#quorum = quorum
  }

  /**
   * @internal Registers replicated data, so that it is repaired and verified after a partition. Each plugin with
   *   replicated data calls this method once.
   */
  healWith(repair: DataRepair): void {
    this.#repairs.push(repair)
  }

  /** @internal Treats a member as if it were behind a partition, or stops doing so. */
  setReachable(peer: PeerId, isReachable: boolean): void {
    this.#context.run(() => this.#guard.setReachable(peer, isReachable))
  }

  /**
   * Leaves gracefully: waits for the remaining members to agree on a new set of voters. On timeout, announces the leave
   * anyway.
   */
  async #drain(drain: Drain, departed: Promise<void>): Promise<void> {
    const { signal } = drain
    const hadVote = this.#guard.hasVote
    const { node } = this.#context
    await new Promise<void>((resolve) => {
      const giveUp = (): void => resolve(this.#context.run(() => this.#guard.leave()))
      if (signal.aborted) return giveUp()
      signal.addEventListener('abort', giveUp)
      void departed.then(resolve)
      this.#context.run(() => this.#guard.handOver())
    })
    // The last voter may leave without a confirmation, unless members behind a partition may still count it as a voter.
    const others = node.members().filter(({ self, status }) => !self && status !== 'left')
    const isCutOff = hadVote && others.length > 0 && others.every(({ status }) => status === 'failed')
    if (this.#guard.isDepartureConfirmed && !isCutOff) return
    const advice = `if they lose their majority and no partition is to blame, ${FORGET_MISSING}`
    const message = `no peer confirmed that ${node.name} has left, so the others may count it as missing: ${advice}`
    const { members, missing } = this.#guard.view
    const reason = missing.length < members && !this.#guard.isDepartureConfirmed ? 'timeout' : 'no-peer'
    drain.report({ kind: 'vote', name: node.name, reason, isOnDisk: false, message })
  }

  #namedView(view: PartitionView<PeerId>): PartitionView {
    const missing = view.missing.map((peer) => this.#nameOf(peer))
    return { ...view, missing, brokenLinks: view.brokenLinks.map((link) => this.#namedLink(link)) }
  }

  #namedLink({ from, to, isOneWay }: BrokenLink<PeerId>): BrokenLink {
    return { from: this.#nameOf(from), to: this.#nameOf(to), isOneWay }
  }

  #nameOf(peer: PeerId): string {
    const { membership } = this.#context
    return membership.nameOf(peer) ?? membership.addressOf(peer)
  }
}

/** Warns of each finding that lasts, once. */
function logLasting(context: PluginContext<PartitionEvent>, findings: () => readonly Finding[]): void {
  const { host } = context
  const check = (previous: ReadonlyMap<string, number>): void => {
    const counts = new Map<string, number>()
    for (const { code, message, advice } of findings()) {
      counts.set(code, (previous.get(code) ?? 0) + 1)
      if (counts.get(code) === 2) context.warn({ code, message: `${message}; ${advice}` })
    }
    host.schedule(LOG_CHECK_MS, () => check(counts))
  }
  host.schedule(LOG_CHECK_MS, () => check(new Map()))
}

function describeGrown({ members }: PartitionView, expected: number): Finding {
  return {
    code: 'ERR_EXPECTED_TOO_LOW',
    message: `partition.expected is ${expected}, but there are ${members} voters: if ${expected} stop one by one, and restart without a snapshot of the voters and without reaching the others, they form a second majority`,
    advice: `set partition.expected to ${members} in a rolling deploy`,
  }
}

function describeForming(running: number, expected: number): Finding {
  return {
    code: 'ERR_NO_QUORUM',
    message: `the cluster has had no majority yet, and this node sees ${running} of the ${expected} expected voters`,
    advice: `start all expected nodes with the partition option, and check that they can reach their seeds, and read their findings; if no other node runs or will start, ${FORGET_MISSING}`,
  }
}

function describeSilent(voters: readonly Identity[]): Finding {
  const names = listNames(voters.map(([name, address]) => name || address))
  return {
    code: 'ERR_NO_QUORUM',
    message: `voters from before this node's restart do not answer, and may still have a majority: ${names}`,
    advice: `start them or repair the network; if they have stopped for good, ${FORGET_MISSING}`,
  }
}

function describeMinority({ members, missing }: PartitionView): Finding {
  const names = missing.length === 0 ? '' : `, and misses ${listNames(missing)}`
  return {
    code: 'ERR_NO_QUORUM',
    message: `this node has no majority of the ${members} voters${names}`,
    advice: `repair the network; if the missing members have stopped for good, ${FORGET_MISSING}`,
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
