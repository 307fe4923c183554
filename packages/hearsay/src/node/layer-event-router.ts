import type { PeerId } from '../core/env.ts'
import type { DeliveredEvent, MembershipEvent } from '../core/ports.ts'
import type { PublicationEvent } from '../protocols/dissemination/index.ts'
import type { SerfEvent } from '../protocols/membership/serf/events.ts'
import type { EventDispatcher } from './event-dispatcher.ts'
import type { Broadcasts } from './broadcasts.ts'
import { DurationHistogram } from './duration-histogram.ts'
import type { Diagnosis } from './diagnosis/diagnosis.ts'
import type { Joiner } from './joiner.ts'
import type { MemberViews } from './member-views.ts'
import { conflictWarning, incompatibleWarning, stateRejectedWarning } from './member-warnings.ts'
import type { Partition } from './partition.ts'
import type { PinnedPeers } from './pinned-peers.ts'
import { toNodeEvent } from './to-node-event.ts'
import type { NodeQueries } from './queries/node-queries.ts'
import type { Runtime } from './runtime.ts'
import type { Snapshot } from './snapshot/snapshot.ts'

/** The components of a node that consume layer events. */
export interface RouterParts {
  readonly runtime: Runtime
  readonly dispatcher: EventDispatcher
  readonly views: MemberViews
  readonly pinned: PinnedPeers
  readonly joiner: Joiner
  readonly queries: NodeQueries
  readonly diagnosis: Diagnosis
  readonly partition: Partition | undefined
  readonly broadcasts: Broadcasts | undefined
  readonly snapshot: Snapshot | undefined
  /** Called when another address claims this node's name. */
  readonly onOwnNameClaimed: () => void
  /** Called when this node's graceful leave has been gossiped. */
  readonly onLeft: () => void
}

type SerfMemberEvent = Extract<SerfEvent, { readonly type: 'join' | 'leave' | 'fail' | 'update' | 'reap' | 'leaving' }>

/** Routes events from the protocol layers to the node's components: listeners, pending joins, queries and topics. */
export class LayerEventRouter {
  /** Round-trip times of direct probes. */
  readonly roundTrips: DurationHistogram = new DurationHistogram()
  readonly #parts: RouterParts

  constructor(parts: RouterParts) {
    this.#parts = parts
  }

  route(nodeEvent: MembershipEvent | SerfEvent | DeliveredEvent | PublicationEvent): void {
    if (nodeEvent.type === 'delivered') return // a higher layer has already handled it as a publication or a CRDT update
    if (nodeEvent.type === 'publication') return this.#parts.broadcasts?.onEvent(nodeEvent)
    const { runtime, dispatcher, joiner, queries, snapshot } = this.#parts
    snapshot?.onEvent(nodeEvent)
    switch (nodeEvent.type) {
      case 'join':
      case 'leave':
      case 'fail':
      case 'update':
      case 'reap':
        return this.#onMember(nodeEvent)
      case 'query':
      case 'query-answer':
      case 'query-end': {
        const query = queries.onEvent(nodeEvent)
        return query && dispatcher.dispatch({ type: 'query', at: runtime.wallClock(), query })
      }
      case 'name-conflict':
        return this.#onConflict(nodeEvent.member.node, nodeEvent.claimant)
      case 'joined':
        return joiner.settle(nodeEvent.peer, undefined)
      case 'join-failed':
        return joiner.settle(nodeEvent.peer, nodeEvent.reason)
      case 'incompatible':
        return dispatcher.warn(incompatibleWarning(runtime.book.describe(nodeEvent.peer), nodeEvent.reason))
      case 'state-refused':
        return dispatcher.warn(stateRejectedWarning(runtime.book.describe(nodeEvent.from), nodeEvent.reason))
      case 'probed':
        this.roundTrips.add(nodeEvent.rttMs)
        return this.#onOther(nodeEvent)
      case 'leave-done':
        return this.#parts.onLeft()
      default:
        return this.#onOther(nodeEvent)
    }
  }

  #onOther(event: MembershipEvent | SerfEvent): void {
    const { runtime, dispatcher, views, partition, broadcasts, diagnosis } = this.#parts
    const nodeEvent = toNodeEvent(event, views, runtime.wallClock())
    if (nodeEvent !== undefined) return dispatcher.dispatch(nodeEvent)
    diagnosis.onLayerEvent(event)
    partition?.onEvent(event)
    broadcasts?.onEvent(event)
  }

  #onMember(nodeEvent: SerfMemberEvent): void {
    if (nodeEvent.type === 'leaving') return
    const { runtime, dispatcher, views, pinned } = this.#parts
    pinned.set(nodeEvent.member.node, nodeEvent.type === 'reap' ? undefined : nodeEvent.member.peer)
    const member = views.toMember(nodeEvent.member)
    if (nodeEvent.type === 'reap') views.forget(member.name)
    if (!member.self) dispatcher.dispatch({ type: nodeEvent.type, at: runtime.wallClock(), member })
  }

  #onConflict(name: string, claimant: PeerId): void {
    const { runtime, dispatcher, views } = this.#parts
    const member = views.find(name)
    if (member === undefined) return
    const other = runtime.book.describe(claimant)
    dispatcher.dispatch({ type: 'conflict', at: runtime.wallClock(), member, claimant: other })
    if (!member.self) return
    dispatcher.warn(conflictWarning(name, other))
    this.#parts.onOwnNameClaimed()
  }
}
