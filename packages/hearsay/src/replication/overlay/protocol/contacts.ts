import type { PeerId } from '../../../core/env.ts'
import type { Membership } from '../../../core/ports.ts'

/** A source of random cluster members. A node contacts them to reconnect a partitioned overlay. */
export interface Contacts extends Pick<Membership, 'liveCount' | 'randomLive'> {
  /** Returns whether a member participates in the overlay. If the method is absent, every member does. */
  includes?(peer: PeerId): boolean
}
