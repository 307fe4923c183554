import type { Member, ReceivedQuery, UserEventDelivery } from 'hearsay'

/** Serf's names for the node's member events. */
export const MEMBER_EVENTS = {
  join: 'member-join',
  leave: 'member-leave',
  fail: 'member-failed',
  update: 'member-update',
  reap: 'member-reap',
} as const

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
