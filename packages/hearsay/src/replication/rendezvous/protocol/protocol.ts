import { FLAG, HASH, list, PEER, record, TEXT, UINT } from '../../../core/fields.ts'
import type { PeersFoundEvent } from '../../../core/ports.ts'
import type { Protocol } from '../../../core/protocol.ts'
import { MAX_NAMES, RENDEZVOUS_TAGS, type RendezvousMessage } from './messages.ts'

const SEARCH = { interest: HASH, search: UINT, round: UINT }

/** The wire protocol of `Rendezvous`. */
export const RENDEZVOUS_PROTOCOL: Protocol<RendezvousMessage, PeersFoundEvent> = {
  name: 'rendezvous',
  id: 7,
  version: 2,
  tags: RENDEZVOUS_TAGS,
  codecs: {
    [RENDEZVOUS_TAGS.lookup]: record({ interest: HASH, isInterested: FLAG }),
    [RENDEZVOUS_TAGS.peers]: record({ interest: HASH, peers: list(PEER, 64) }),
    [RENDEZVOUS_TAGS.query]: record({ ...SEARCH, isDatagram: FLAG }),
    [RENDEZVOUS_TAGS.answer]: record({ ...SEARCH, isInterested: FLAG, hasState: FLAG, names: list(TEXT, MAX_NAMES) }),
  },
  trafficClass: () => 'control',
}
