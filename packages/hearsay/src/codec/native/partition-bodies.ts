import { PARTITION_TAGS } from '../../core/tags.ts'
import type { PartitionMessage } from '../../protocols/guard/index.ts'
import { type Bodies, FLAG, FLOAT, list, optional, PEER, record, UINT } from './fields.ts'

/** The maximum number of ended instances, votes, links or proposals in one record or message. */
const MAX_LIST_ITEMS = 8
const NUMBERS = list(UINT, MAX_LIST_ITEMS)
const ROW = record({
  instanceId: UINT,
  peer: PEER,
  beat: UINT,
  ended: NUMBERS,
  agreed: UINT,
  highest: UINT,
  votes: NUMBERS,
  links: list(record({ instanceId: UINT, isReachable: FLAG }), MAX_LIST_ITEMS),
  data: optional(record({ unrepaired: UINT, digest: UINT })),
})
const SIGHTINGS = record({ from: UINT, sightings: list(record({ record: ROW, ageMs: FLOAT }), 16) })
/** Each member takes seven bytes, and the whole list must fit in one packet on a connection. */
const CONFIGURATION = record({ id: UINT, number: UINT, members: list(UINT, 16_384) })

/** The codecs for the partition guard's messages. */
export const PARTITION_BODIES: Bodies<PartitionMessage> = {
  [PARTITION_TAGS.request]: SIGHTINGS,
  [PARTITION_TAGS.response]: SIGHTINGS,
  [PARTITION_TAGS.more]: SIGHTINGS,
  [PARTITION_TAGS.configurations]: record({ agreed: CONFIGURATION, proposed: list(CONFIGURATION, MAX_LIST_ITEMS) }),
}
