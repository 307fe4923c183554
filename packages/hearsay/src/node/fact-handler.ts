import type { PeerId } from '../core/env.ts'
import type { DeliveredEvent, MembershipEvent } from '../core/ports.ts'
import type { PostEvent } from '../protocols/dissemination/index.ts'
import type { SerfEvent } from '../protocols/membership/serf/events.ts'
import type { Announcer } from './announcer.ts'
import type { Broadcasts } from './broadcasts.ts'
import { Durations } from './durations.ts'
import type { Diagnosis } from './diagnosis/diagnosis.ts'
import type { Joiner } from './joiner.ts'
import type { MemberViews } from './member-views.ts'
import { conflictWarning, incompatibleWarning, stateRefusedWarning } from './member-warnings.ts'
import type { Partition } from './partition.ts'
import type { PinnedPeers } from './pinned-peers.ts'
import { plainEvent } from './plain-events.ts'
import type { NodeQueries } from './queries/node-queries.ts'
import type { Runtime } from './runtime.ts'
import type { Snapshot } from './snapshot/snapshot.ts'

/** The parts of a node that its layers' facts concern. */
export interface FactParts {
  readonly runtime: Runtime
  readonly announcer: Announcer
  readonly views: MemberViews
  readonly pinned: PinnedPeers
  readonly joiner: Joiner
  readonly queries: NodeQueries
  readonly diagnosis: Diagnosis
  readonly partition: Partition | undefined
  readonly broadcasts: Broadcasts | undefined
  readonly snapshot: Snapshot | undefined
  /** Somebody else claims this node's name. */
  readonly onOwnNameClaimed: () => void
  /** The cluster has been told that this node leaves. */
  readonly onLeft: () => void
}

type MemberFact = Extract<SerfEvent, { readonly type: 'join' | 'leave' | 'fail' | 'update' | 'reap' | 'leaving' }>

/** Brings what the layers tell to whom it concerns: the node's listeners, a join that waits, a query, a topic. */
export class FactHandler {
  /** How long members took to answer a probe themselves. */
  readonly roundTrips: Durations = new Durations()
  readonly #parts: FactParts

  constructor(parts: FactParts) {
    this.#parts = parts
  }

  onFact(fact: MembershipEvent | SerfEvent | DeliveredEvent | PostEvent): void {
    if (fact.type === 'delivered') return // a layer has made a post of it, or a value
    if (fact.type === 'post') return this.#parts.broadcasts?.onEvent(fact)
    const { runtime, announcer, joiner, queries, snapshot } = this.#parts
    snapshot?.onFact(fact)
    switch (fact.type) {
      case 'join':
      case 'leave':
      case 'fail':
      case 'update':
      case 'reap':
        return this.#onMember(fact)
      case 'query':
      case 'query-answer':
      case 'query-end': {
        const query = queries.onEvent(fact)
        return query && announcer.tell({ type: 'query', at: runtime.wallClock(), query })
      }
      case 'name-conflict':
        return this.#onConflict(fact.member.node, fact.claimant)
      case 'joined':
        return joiner.settle(fact.peer, undefined)
      case 'join-failed':
        return joiner.settle(fact.peer, fact.reason)
      case 'incompatible':
        return announcer.warn(incompatibleWarning(runtime.book.describe(fact.peer), fact.reason))
      case 'state-refused':
        return announcer.warn(stateRefusedWarning(runtime.book.describe(fact.from), fact.reason))
      case 'probed':
        this.roundTrips.add(fact.rttMs)
        return this.#onOther(fact)
      case 'leave-done':
        return this.#parts.onLeft()
      default:
        return this.#onOther(fact)
    }
  }

  #onOther(fact: MembershipEvent | SerfEvent): void {
    const { runtime, announcer, views, partition, broadcasts, diagnosis } = this.#parts
    const event = plainEvent(fact, views, runtime.wallClock())
    if (event !== undefined) return announcer.tell(event)
    diagnosis.onFact(fact)
    partition?.onEvent(fact)
    broadcasts?.onEvent(fact)
  }

  #onMember(fact: MemberFact): void {
    if (fact.type === 'leaving') return
    const { runtime, announcer, views, pinned } = this.#parts
    pinned.set(fact.member.node, fact.type === 'reap' ? undefined : fact.member.peer)
    const member = views.of(fact.member)
    if (fact.type === 'reap') views.forget(member.name)
    if (!member.self) announcer.tell({ type: fact.type, at: runtime.wallClock(), member })
  }

  #onConflict(name: string, claimant: PeerId): void {
    const { runtime, announcer, views } = this.#parts
    const member = views.find(name)
    if (member === undefined) return
    const other = runtime.book.describe(claimant)
    announcer.tell({ type: 'conflict', at: runtime.wallClock(), member, claimant: other })
    if (!member.self) return
    announcer.warn(conflictWarning(name, other))
    this.#parts.onOwnNameClaimed()
  }
}
