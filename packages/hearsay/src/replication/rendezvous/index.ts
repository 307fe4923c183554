import type { PeersFoundEvent } from '../../core/ports.ts'
import type { MountedProtocol, Plugin } from '../../node/plugin.ts'
import { RENDEZVOUS_PROTOCOL } from './protocol/protocol.ts'
import { Rendezvous } from './protocol/rendezvous.ts'
import { trackMissingMembers } from './missing-members.ts'

/**
 * Lets other plugins find the members that share an interest, such as a store or a payload. Each interest is registered
 * with a few members, which are chosen by rendezvous hashing. Results arrive as `peers-found` events.
 */
export function rendezvous(): Plugin<MountedProtocol<Rendezvous, PeersFoundEvent>> {
  return {
    name: 'rendezvous',
    isInternal: true,
    setup: (context) =>
      context.mount(
        RENDEZVOUS_PROTOCOL,
        (env, peers) => new Rendezvous(env, context.settings.name, peers, {}, trackMissingMembers(context)),
      ),
  }
}
