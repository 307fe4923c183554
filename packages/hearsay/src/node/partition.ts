import type { PeerId } from '../core/env.ts'
import type { Event } from '../core/event.ts'
import { hasFeature } from '../core/features.ts'
import type { Stack } from '../core/stack.ts'
import { PARTITION_TAGS } from '../core/tags.ts'
import type * as guard from '../protocols/guard/index.ts'
import { PartitionGuard } from '../protocols/guard/index.ts'
import { Participants } from '../protocols/sampling/index.ts'
import type { CutLink, PartitionNodeEvent, PartitionView } from './partition-api.ts'
import type { PinnedPeers } from './pinned-peers.ts'
import type { Runtime } from './runtime.ts'

/** Whether a node is with the majority of its cluster, and what it may do then. */
export class Partition {
  readonly #runtime: Runtime
  readonly #members: PinnedPeers
  readonly #tell: (event: PartitionNodeEvent) => void
  readonly #guard: PartitionGuard
  #known: guard.PartitionView | undefined
  #view: PartitionView = { standing: 'forming', members: 0, missing: [], cuts: [] }

  /** @internal use the option `partition` of `createNode` */
  constructor(
    stack: Stack,
    runtime: Runtime,
    members: PinnedPeers,
    { policy, ...options }: guard.PartitionOptions<string>,
    tell: (event: PartitionNodeEvent) => void,
  ) {
    this.#runtime = runtime
    this.#members = members
    this.#tell = tell
    const own = typeof policy === 'function' ? () => policy(this.view) : policy
    const guards = stack.add({}, (env) => new Participants(env, { takesPart: (one) => hasFeature(one, 'partition') }))
    this.#guard = stack.add(PARTITION_TAGS, (env) => new PartitionGuard(env, guards, { ...options, policy: own }))
  }

  /** What this node knows of the cluster's unity. The same object while nothing is heard. */
  get view(): PartitionView {
    const { view } = this.#guard
    if (view !== this.#known) {
      this.#known = view
      this.#view = this.#named(view)
    }
    return this.#view
  }

  /** Whether the policy lets this node write now. */
  get mayWrite(): boolean {
    return this.#guard.mayWrite
  }

  /**
   * An operator's word that whoever is missing will not come back: those who are there are the cluster from now on. Say it
   * on one node. If the others do live, there may be two majorities until all meet.
   */
  giveUpMissing(): void {
    this.#runtime.run(() => this.#guard.giveUpMissing())
  }

  /** @internal this node goes, and will not be missed */
  leave(): void {
    this.#guard.leave()
  }

  /** @internal a fact from the stack */
  onEvent(event: Event): void {
    const told = this.#toldBy(event as guard.PartitionGuardEvent)
    if (told !== undefined) this.#tell(told)
  }

  #toldBy(fact: guard.PartitionGuardEvent): PartitionNodeEvent | undefined {
    const at = this.#runtime.wallClock()
    switch (fact.type) {
      case 'partition':
        return { type: 'partition', at, view: this.#named(fact.view) }
      case 'link-cut':
        return { type: 'linkCut', at, link: withNames(fact.link, this.#names()), isCut: fact.isCut }
      case 'healing':
        return { type: 'healing', at, progress: { phase: fact.phase, done: fact.done, total: fact.total } }
      case 'healed':
        return { type: 'healed', at, report: { ...fact.report, returned: fact.report.returned.map(this.#names()) } }
      default:
        return undefined
    }
  }

  #named(view: guard.PartitionView): PartitionView {
    const nameOf = this.#names()
    return { ...view, missing: view.missing.map(nameOf), cuts: view.cuts.map((link) => withNames(link, nameOf)) }
  }

  #names(): (peer: PeerId) => string {
    const names = this.#members.names()
    return (peer) => names.get(peer) ?? this.#runtime.book.describe(peer)
  }
}

function withNames({ from, to, isOneWay }: guard.CutLink, nameOf: (peer: PeerId) => string): CutLink {
  return { from: nameOf(from), to: nameOf(to), isOneWay }
}
