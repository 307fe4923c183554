import type { Member, ReceivedQuery, UserEventDelivery } from 'hearsay'
import type { MEMBER_EVENTS } from '../serf-events.ts'

/** A membership change that applies to one or more members. */
export interface MemberChange {
  readonly event: (typeof MEMBER_EVENTS)[keyof typeof MEMBER_EVENTS]
  readonly members: readonly Member[]
}

/** An event that can trigger a handler. */
export type HandlerEvent =
  | MemberChange
  | { readonly event: 'user'; readonly user: UserEventDelivery }
  | { readonly event: 'query'; readonly query: ReceivedQuery }
