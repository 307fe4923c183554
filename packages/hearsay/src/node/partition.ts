import type { PeerId } from '../core/env.ts'
import type { LayerEvent } from '../core/event.ts'
import { hasFeature } from '../core/features.ts'
import type { Stack } from '../core/stack.ts'
import { PARTITION_TAGS } from '../core/tags.ts'
import type * as guard from '../protocols/guard/index.ts'
import { PartitionGuard } from '../protocols/guard/index.ts'
import { Participants } from '../protocols/sampling/index.ts'
import type { BrokenLink, PartitionNodeEvent, PartitionView } from './partition-api.ts'
import type { PinnedPeers } from './pinned-peers.ts'
import type { Runtime } from './runtime.ts'

/**
 * Tracks whether this node is in the majority of its cluster and whether it may write. Available as `node.partition`.
 *
 * @example
 * const node = await createNode({ partition: { expected: 3, policy: 'read-only-minority' } })
 * if (!node.partition?.mayWrite) console.log('read-only: no quorum')
 */
export class Partition {
  readonly #runtime: Runtime
  readonly #members: PinnedPeers
  readonly #emit: (event: PartitionNodeEvent) => void
  readonly #guard: PartitionGuard
  #sourceView: guard.PartitionView | undefined
  #view: PartitionView = { quorumStatus: 'forming', members: 0, missing: [], brokenLinks: [] }

  /** @internal Use the `partition` option of `createNode()`. */
  constructor(
    stack: Stack,
    runtime: Runtime,
    members: PinnedPeers,
    { policy, ...options }: guard.PartitionOptions<string>,
    emit: (event: PartitionNodeEvent) => void,
  ) {
    this.#runtime = runtime
    this.#members = members
    this.#emit = emit
    const namedPolicy = typeof policy === 'function' ? () => policy(this.view) : policy
    const guards = stack.add(
      {},
      (env) => new Participants(env, { isParticipant: (member) => hasFeature(member, 'partition') }),
    )
    this.#guard = stack.add(
      PARTITION_TAGS,
      (env) => new PartitionGuard(env, guards, { ...options, policy: namedPolicy }),
    )
  }

  /**
   * The current quorum status, unreachable members and failed links. Returns the same object until the view is updated.
   */
  get view(): PartitionView {
    const { view } = this.#guard
    if (view !== this.#sourceView) {
      this.#sourceView = view
      this.#view = this.#withNames(view)
    }
    return this.#view
  }

  /** Whether the partition policy currently allows this node to write. */
  get mayWrite(): boolean {
    return this.#guard.mayWrite
  }

  /**
   * Declares that the unreachable members are permanently gone, so that the reachable members form the whole cluster.
   *
   * Call it on one node only. If the unreachable members are still running, there can be two majorities (split brain)
   * until the partition heals.
   *
   * @example
   * node.partition?.forgetMissing()
   */
  forgetMissing(): void {
    this.#runtime.run(() => this.#guard.removeMissing())
  }

  /** @internal Announces a graceful leave, so that this node is not counted as unreachable. */
  leave(): void {
    this.#guard.leave()
  }

  /** @internal Handles a layer event. */
  onEvent(event: LayerEvent): void {
    const nodeEvent = this.#toNodeEvent(event as guard.PartitionGuardEvent)
    if (nodeEvent !== undefined) this.#emit(nodeEvent)
  }

  #toNodeEvent(event: guard.PartitionGuardEvent): PartitionNodeEvent | undefined {
    const at = this.#runtime.wallClock()
    switch (event.type) {
      case 'partition':
        return { type: 'partition', at, view: this.#withNames(event.view) }
      case 'link-broken':
        return { type: 'linkBroken', at, link: withNames(event.link, this.#names()), isBroken: event.isBroken }
      case 'healing':
        return { type: 'healing', at, progress: { phase: event.phase, done: event.done, total: event.total } }
      case 'healed':
        return { type: 'healed', at, report: { ...event.report, returned: event.report.returned.map(this.#names()) } }
      default:
        return undefined
    }
  }

  #withNames(view: guard.PartitionView): PartitionView {
    const nameOf = this.#names()
    return {
      ...view,
      missing: view.missing.map(nameOf),
      brokenLinks: view.brokenLinks.map((link) => withNames(link, nameOf)),
    }
  }

  #names(): (peer: PeerId) => string {
    const names = this.#members.names()
    return (peer) => names.get(peer) ?? this.#runtime.book.describe(peer)
  }
}

function withNames({ from, to, isOneWay }: guard.BrokenLink, nameOf: (peer: PeerId) => string): BrokenLink {
  return { from: nameOf(from), to: nameOf(to), isOneWay }
}
