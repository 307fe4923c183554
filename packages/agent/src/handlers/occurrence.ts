import type { Member, UserEventDelivery } from '../../../hearsay/src/node/api.ts'
import type { ReceivedQuery } from '../../../hearsay/src/node/queries/received-query.ts'

/** What Serf calls the changes of members, by what a node calls them. */
export const MEMBER_EVENTS = {
  join: 'member-join',
  leave: 'member-leave',
  fail: 'member-failed',
  update: 'member-update',
  reap: 'member-reap',
} as const

/** The same thing happened to these members. */
export interface MemberChange {
  readonly event: (typeof MEMBER_EVENTS)[keyof typeof MEMBER_EVENTS]
  readonly members: readonly Member[]
}

/** What handlers are run for. */
export type Occurrence =
  | MemberChange
  | { readonly event: 'user'; readonly user: UserEventDelivery }
  | { readonly event: 'query'; readonly query: ReceivedQuery }
