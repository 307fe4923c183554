import { FLAG, FLOAT, list, PEER, record, UINT } from '../../../core/fields.ts'
import type { Protocol } from '../../../core/protocol.ts'
import type { PartitionMonitorEvent } from './events.ts'
import { MAX_LINKS } from './link-monitor.ts'
import { PARTITION_TAGS, type PartitionMessage } from './messages.ts'
import { MAX_SIGHTINGS } from './validate.ts'

const ROW = record({
  instanceId: UINT,
  peer: PEER,
  beat: UINT,
  isFormed: FLAG,
  hasMajority: FLAG,
  links: list(record({ instanceId: UINT, isReachable: FLAG }), MAX_LINKS),
  data: record({ round: UINT, isConnected: FLAG, replicas: UINT, unrepaired: UINT, unverified: UINT }),
})
const SIGHTINGS = record({ from: UINT, sightings: list(record({ record: ROW, ageMs: FLOAT }), MAX_SIGHTINGS) })

/** The wire protocol of `PartitionMonitor`. */
export const PARTITION_PROTOCOL: Protocol<PartitionMessage, PartitionMonitorEvent> = {
  name: 'partition',
  id: 12,
  bypassesQuarantine: true,
  excludesVisitors: true,
  version: 5,
  tags: PARTITION_TAGS,
  codecs: {
    [PARTITION_TAGS.request]: SIGHTINGS,
    [PARTITION_TAGS.response]: SIGHTINGS,
    [PARTITION_TAGS.more]: SIGHTINGS,
  },
  isFirstHand: ({ from }, { instance }) => from === instance,
  maxMessageBytes: 64 * 1024,
  trafficClass: () => 'control',
  testsLink: () => true, // other members pass these records on anyway
}
