import { list, type NeighborEvent, PEER, type Protocol, record, UINT } from 'hearsay/core'
import { CYCLON_TAGS, type CyclonMessage } from './messages.ts'

/** The wire format of the peer list in a shuffle. */
const PEERS = list(record({ peer: PEER, age: UINT }), 256)

/** The wire protocol of `Cyclon`. */
export const CYCLON_PROTOCOL: Protocol<CyclonMessage, NeighborEvent> = {
  name: 'cyclon',
  id: 32,
  version: 1,
  tags: CYCLON_TAGS,
  codecs: {
    [CYCLON_TAGS.join]: record({}),
    [CYCLON_TAGS.walk]: record({ newcomer: PEER, hops: UINT }),
    [CYCLON_TAGS.place]: record({ peers: PEERS }),
    [CYCLON_TAGS.shuffle]: record({ peers: PEERS }),
    [CYCLON_TAGS.shuffleReply]: record({ peers: PEERS }),
  },
  trafficClass: () => 'control',
}
