import type { PeerId } from '../../../core/env.ts'
import type { Membership } from '../../../core/ports.ts'

/** A source of cluster members from a lower layer, used to reconnect an overlay that has become partitioned. */
export interface Contacts extends Pick<Membership, 'liveCount' | 'randomLive'> {
  /** Returns whether a member participates in the overlay. If the method is absent, every member does. */
  includes?(peer: PeerId): boolean
}
