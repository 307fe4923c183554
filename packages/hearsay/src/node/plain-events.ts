import type { MembershipEvent } from '../core/ports.ts'
import type { SerfEvent } from '../protocols/membership/serf/events.ts'
import type { NodeEvent } from './api.ts'
import type { MemberViews } from './member-views.ts'

/** The event that a fact is to users, if that is all that has to be done about it. */
export function plainEvent(
  fact: MembershipEvent | SerfEvent,
  views: MemberViews,
  at: number,
): Exclude<NodeEvent, { readonly type: 'gap' }> | undefined {
  switch (fact.type) {
    case 'user-event': {
      const { name, payload, ltime, coalesce } = fact
      return { type: 'event', at, event: { name, payload, ltime, coalesce } }
    }
    case 'member-suspected':
    case 'member-refuted': {
      const member = views.find(fact.member.node)
      if (member === undefined) return undefined
      return fact.type === 'member-refuted'
        ? { type: 'refute', at, member }
        : { type: 'suspect', at, member, from: fact.from }
    }
    case 'plane': {
      const member = views.find(fact.member.node)
      return member && { type: 'plane', at, member, plane: fact.plane, isUp: fact.isUp }
    }
    case 'self-refuted':
      return { type: 'selfRefute', at, incarnation: fact.incarnation }
    case 'health':
      return { type: 'health', at, score: fact.score }
    default:
      return undefined
  }
}
