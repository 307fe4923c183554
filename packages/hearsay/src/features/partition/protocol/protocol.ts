import { FLAG, FLOAT, list, optional, PEER, record, UINT } from '../../../core/fields.ts'
import type { Protocol } from '../../../core/protocol.ts'
import type { PartitionGuardEvent } from './events.ts'
import { PARTITION_TAGS, type PartitionMessage } from './messages.ts'

/** The maximum number of votes, links or proposals in one record or message. */
const MAX_LIST_ITEMS = 8
const ROW = record({
  instanceId: UINT,
  peer: PEER,
  beat: UINT,
  agreed: UINT,
  highest: UINT,
  votes: list(UINT, MAX_LIST_ITEMS),
  links: list(record({ instanceId: UINT, isReachable: FLAG }), MAX_LIST_ITEMS),
  data: optional(record({ round: UINT, isConnected: FLAG, replicas: UINT, unrepaired: UINT, unverified: UINT })),
  isRefused: FLAG,
})
const ROWS = list(record({ record: ROW, ageMs: FLOAT }), 16)
const SIGHTINGS = record({ from: UINT, sightings: ROWS })
/** The codec for a configuration. Each member takes seven bytes, and the whole list must fit in one packet. */
const CONFIGURATION = record({ id: UINT, number: UINT, members: list(UINT, 16_384) })
const CONFIGURATIONS = record({
  from: UINT,
  sightings: ROWS,
  agreed: CONFIGURATION,
  proposed: list(CONFIGURATION, MAX_LIST_ITEMS),
  ended: list(record({ instanceId: UINT, hasLeft: FLAG, ageMs: UINT }), 16_384),
})

/** The wire protocol of `PartitionGuard`. */
export const PARTITION_PROTOCOL: Protocol<PartitionMessage, PartitionGuardEvent> = {
  name: 'partition',
  id: 12,
  bypassesQuarantine: true,
  excludesVisitors: true,
  version: 4,
  tags: PARTITION_TAGS,
  codecs: {
    [PARTITION_TAGS.request]: SIGHTINGS,
    [PARTITION_TAGS.response]: SIGHTINGS,
    [PARTITION_TAGS.more]: SIGHTINGS,
    [PARTITION_TAGS.configurations]: CONFIGURATIONS,
    [PARTITION_TAGS.poll]: CONFIGURATIONS,
  },
  isFirstHand: ({ from }, { instance }) => from === instance,
  maxMessageBytes: 4 * 1024 * 1024,
  trafficClass: () => 'control',
  testsLink: ({ tag }) => tag <= PARTITION_TAGS.more, // other members pass these records on anyway
}
