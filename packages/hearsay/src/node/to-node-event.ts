import type { MembershipEvent } from '../core/ports.ts'
import type { SerfEvent } from '../protocols/membership/serf/events.ts'
import type { NodeEvent } from './api.ts'
import type { MemberViews } from './member-views.ts'

/** Converts a layer event that needs no other handling into a node event. Returns undefined for all other events. */
export function toNodeEvent(
  event: MembershipEvent | SerfEvent,
  views: MemberViews,
  at: number,
): Exclude<NodeEvent, { readonly type: 'gap' }> | undefined {
  switch (event.type) {
    case 'user-event': {
      const { name, payload, ltime, coalesce } = event
      return { type: 'event', at, event: { name, payload, ltime, coalesce } }
    }
    case 'member-suspected':
    case 'member-refuted': {
      const member = views.find(event.member.node)
      if (member === undefined) return undefined
      return event.type === 'member-refuted'
        ? { type: 'refute', at, member }
        : { type: 'suspect', at, member, from: event.from }
    }
    case 'transport': {
      const member = views.find(event.member.node)
      return member && { type: 'transport', at, member, transport: event.transport, isUp: event.isUp }
    }
    case 'self-refuted':
      return { type: 'selfRefute', at, incarnation: event.incarnation }
    case 'health':
      return { type: 'health', at, score: event.score }
    default:
      return undefined
  }
}
