import { FLAG, type NeighborEvent, type Protocol, record } from 'hearsay/core'
import { STAR_TAGS, type StarMessage } from './messages.ts'

/** The wire protocol of `Star`. */
export const STAR_PROTOCOL: Protocol<StarMessage, NeighborEvent> = {
  name: 'star',
  id: 33,
  version: 1,
  tags: STAR_TAGS,
  codecs: {
    [STAR_TAGS.request]: record({ isHub: FLAG }),
    [STAR_TAGS.response]: record({}),
    [STAR_TAGS.detach]: record({}),
  },
  trafficClass: () => 'control',
}
