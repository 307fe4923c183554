import type { PeerId } from '../../core/env.ts'
import type { QuorumLease } from '../../core/ports.ts'
import type { Drain } from '../../node/leave.ts'
import type { PluginContext } from '../../node/plugin.ts'
import type * as guard from './protocol/events.ts'
import type { RepairProgress } from './protocol/messages.ts'
import type { PartitionOptions } from './protocol/options.ts'
import { PartitionGuard } from './protocol/partition-guard.ts'
import { PARTITION_PROTOCOL } from './protocol/protocol.ts'
import type { Finding } from '../../transport/ports.ts'
import { watchIncompatible } from '../../plugin-api/context.ts'
import type { BrokenLink, PartitionEvent, PartitionView } from './partition-api.ts'

/** A node that has waited this long for its first majority reports a finding. */
const SLOW_START_MS = 5000

/** The interface through which a plugin repairs and verifies its replicated data after a partition. */
export interface DataRepair {
  readonly progress: RepairProgress
  /** Resets the repair progress, because data may have diverged again. */
  restart(): void
  /** Starts the remaining comparisons with peers' replicas. */
  resume(): void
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
  readonly #leaseListeners: (() => void)[] = []
  #sourceView: guard.PartitionView | undefined
  #view: PartitionView = { quorumStatus: 'forming', members: 0, missing: [], brokenLinks: [] }

  /** @internal Use the `partition` option of `createNode()`. */
  constructor(context: PluginContext<PartitionEvent>, { policy, ...options }: PartitionOptions<string>) {
    this.#context = context
    const settings = { ...options, policy: typeof policy === 'function' ? () => policy(this.view) : policy }
    const progress = (): RepairProgress => totalProgress(this.#repairs)
    const { host, membership, node } = context
    const mounted = context.mount(
      PARTITION_PROTOCOL,
      (env, peers) =>
        new PartitionGuard(env, peers, settings, progress, membership.addresses, {
          instance: Number.parseInt(node.instance, 16),
          isStrict: context.trust !== undefined,
          elapsed: () => host.elapsed(),
          wallClock: () => host.wallClock(),
          liveInstances: () => new Set(peers.neighbors.map((peer) => peers.instanceOf(peer))),
        }),
    )
    mounted.on('lease', () => this.#leaseListeners.forEach((listener) => listener()))
    this.#guard = mounted.layer
    this.#guard.setMayBootstrap(false)
    // members of another version may have a majority of their own
    const update = (): void =>
      void context.joined.then(() => this.#guard.setMayBootstrap(mounted.peers.incompatible.length === 0))
    update()
    watchIncompatible(context, mounted.peers, update)
    const swim = membership.swim.layer
    mounted.on('voter-missing', ({ instanceId, peer }) =>
      context.run(() => swim.checkExit({ node: this.#nameOf(peer), peer }, () => this.#guard.onRefused(instanceId))),
    )
    mounted.on('holder-silent', ({ instance }) => {
      const peer = mounted.peers.neighbors.find((other) => mounted.peers.instanceOf(other) === instance)
      if (peer !== undefined) context.run(() => swim.suspectIfExited(peer))
    })
    context.diagnose(() => (this.view.quorumStatus === 'minority' ? [describeMinority(this.view)] : []))
    const startedAt = host.now()
    context.diagnose(() => {
      const isWaiting = this.view.quorumStatus === 'forming' && host.now() - startedAt >= SLOW_START_MS
      return isWaiting ? [describeForming(mounted.peers.neighbors.length + 1, options.expected)] : []
    })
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
   * Declares that the unreachable members are permanently gone, so that the reachable members form the whole cluster.
   *
   * In strict mode, call it on every reachable node. Outside strict mode, call it on only one node. In either mode, if
   * the unreachable members are still running, there can be two majorities (split brain) until the partition heals.
   *
   * @example
   * node.partition?.forgetMissing()
   */
  forgetMissing(): void {
    this.#context.run(() => this.#guard.removeMissing())
  }

  /**
   * @internal Registers replicated data, so that it is repaired and verified after a partition. Each plugin with
   *   replicated data calls this method once.
   */
  healWith(repair: DataRepair): void {
    this.#repairs.push(repair)
  }

  /** @internal Returns this node's quorum lease, and calls `listener` when the lease changes. */
  watchLease(listener: () => void): QuorumLease {
    this.#leaseListeners.push(listener)
    return this.#guard.lease
  }

  /** @internal Starts requesting the quorum lease, or releases it. */
  setLeaseWanted(isWanted: boolean): void {
    this.#context.run(() => this.#guard.setLeaseWanted(isWanted))
  }

  /**
   * Leaves gracefully: waits for the remaining members to agree on a new set of voters. On timeout, announces the leave
   * anyway.
   */
  async #drain(drain: Drain, departed: Promise<void>): Promise<void> {
    const { signal } = drain
    const { node } = this.#context
    await new Promise<void>((resolve) => {
      const giveUp = (): void => resolve(this.#context.run(() => this.#guard.leave()))
      if (signal.aborted) return giveUp()
      signal.addEventListener('abort', giveUp)
      void departed.then(resolve)
      this.#context.run(() => this.#guard.handOver())
    })
    if (this.#guard.isDepartureConfirmed) return
    const advice =
      'if they lose their majority and no partition is to blame, call partition.forgetMissing() on one of them'
    const message = `no peer confirmed that ${node.name} has left, so the others may count it as missing: ${advice}`
    const { members, missing } = this.#guard.view
    const reason = missing.length < members ? 'timeout' : 'no-peer'
    drain.report({ kind: 'vote', name: node.name, reason, isOnDisk: false, message })
  }

  #namedView(view: guard.PartitionView): PartitionView {
    const missing = view.missing.map((peer) => this.#nameOf(peer))
    return { ...view, missing, brokenLinks: view.brokenLinks.map((link) => this.#namedLink(link)) }
  }

  #namedLink({ from, to, isOneWay }: guard.BrokenLink): BrokenLink {
    return { from: this.#nameOf(from), to: this.#nameOf(to), isOneWay }
  }

  #nameOf(peer: PeerId): string {
    const { membership } = this.#context
    return membership.nameOf(peer) ?? membership.addressOf(peer)
  }
}

function describeForming(running: number, expected: number): Finding {
  return {
    code: 'ERR_NO_QUORUM',
    message: `the cluster has had no majority yet, and this node sees ${running} of the ${expected} expected voters`,
    advice: 'start all expected nodes with the same partition option, and check that they can reach their seeds',
  }
}

function describeMinority({ members, missing }: PartitionView): Finding {
  const names =
    missing.length === 0
      ? ''
      : `, and misses ${missing.slice(0, 5).join(', ')}${missing.length > 5 ? ' and others' : ''}`
  return {
    code: 'ERR_NO_QUORUM',
    message: `this node has no majority of the ${members} voters${names}`,
    advice:
      'repair the network; if the missing members have stopped for good, call node.partition.forgetMissing() on one node, or in strict mode on each',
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
