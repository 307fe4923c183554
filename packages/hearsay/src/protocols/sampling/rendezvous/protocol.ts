import { FLAG, HASH, list, PEER, record } from '../../../core/fields.ts'
import type { PeersFoundEvent } from '../../../core/ports.ts'
import type { Protocol } from '../../../core/protocol.ts'
import { RENDEZVOUS_TAGS, type RendezvousMessage } from './messages.ts'

/** The wire protocol of `Rendezvous`. */
export const RENDEZVOUS_PROTOCOL: Protocol<RendezvousMessage, PeersFoundEvent> = {
  name: 'rendezvous',
  id: 7,
  version: 1,
  tags: RENDEZVOUS_TAGS,
  codecs: {
    [RENDEZVOUS_TAGS.lookup]: record({ interest: HASH, isInterested: FLAG }),
    [RENDEZVOUS_TAGS.peers]: record({ interest: HASH, peers: list(PEER, 64) }),
  },
  trafficClass: () => 'control',
}
