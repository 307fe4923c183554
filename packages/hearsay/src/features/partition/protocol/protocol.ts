import { FLAG, FLOAT, list, optional, PEER, record, TEXT, UINT } from '../../../core/fields.ts'
import type { Protocol } from '../../../core/protocol.ts'
import type { PartitionGuardEvent } from './events.ts'
import { PARTITION_TAGS, type PartitionMessage } from './messages.ts'
import { MAX_RECORDED } from './view-records.ts'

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
const LEASE = record({ instance: UINT, round: UINT, remainingMs: FLOAT })
const LEASES = optional(list(LEASE, 16_384))
const BALLOT = record({ number: UINT, digest: UINT })
const VIEW_MEMBERS = list(record({ name: TEXT, instance: UINT, hasExited: FLAG }), MAX_RECORDED)
const VIEWS = optional(
  list(record({ ring: TEXT, promised: BALLOT, accepted: BALLOT, members: VIEW_MEMBERS }), MAX_RECORDED),
)
const SIGHTINGS = record({ from: UINT, sightings: ROWS, leases: LEASES, views: VIEWS })
/** The codec for a configuration. Each member takes seven bytes, and the whole list must fit in one packet. */
const CONFIGURATION = record({ id: UINT, number: UINT, members: list(UINT, 16_384) })
const CONFIGURATIONS = record({
  from: UINT,
  sightings: ROWS,
  agreed: CONFIGURATION,
  proposed: list(CONFIGURATION, MAX_LIST_ITEMS),
  ended: list(record({ instanceId: UINT, hasLeft: FLAG, ageMs: UINT }), 16_384),
  leases: LEASES,
  views: VIEWS,
  granted: optional(UINT),
})

/** The wire protocol of `PartitionGuard`. */
export const PARTITION_PROTOCOL: Protocol<PartitionMessage, PartitionGuardEvent> = {
  name: 'partition',
  id: 12,
  bypassesQuarantine: true,
  excludesVisitors: true,
  version: 3,
  tags: PARTITION_TAGS,
  codecs: {
    [PARTITION_TAGS.request]: SIGHTINGS,
    [PARTITION_TAGS.response]: SIGHTINGS,
    [PARTITION_TAGS.more]: SIGHTINGS,
    [PARTITION_TAGS.configurations]: CONFIGURATIONS,
    [PARTITION_TAGS.poll]: CONFIGURATIONS,
    [PARTITION_TAGS.renew]: record({ agreed: UINT, lease: LEASE, isCensus: FLAG, views: VIEWS }),
    [PARTITION_TAGS.grant]: record({ from: UINT, round: UINT }),
  },
  isFirstHand: (message, { instance }) => ('from' in message ? message.from : message.lease.instance) === instance,
  maxMessageBytes: 4 * 1024 * 1024,
  trafficClass: () => 'control',
  testsLink: ({ tag }) => tag <= PARTITION_TAGS.more, // other members pass these records on anyway
}
