import { PARTITION_TAGS } from '../../core/tags.ts'
import type { PartitionMessage } from '../../protocols/guard/index.ts'
import { type Bodies, FLAG, FLOAT, list, optional, PEER, record, UINT } from './fields.ts'

/** Ended processes, votes, links, proposals: of each a row or a message has so many at most. */
const FEW = 8
const NUMBERS = list(UINT, FEW)
const ROW = record({
  life: UINT,
  peer: PEER,
  beat: UINT,
  ended: NUMBERS,
  agreed: UINT,
  highest: UINT,
  votes: NUMBERS,
  links: list(record({ life: UINT, isHeard: FLAG }), FEW),
  data: optional(record({ unrepaired: UINT, digest: UINT })),
})
const SIGHTINGS = record({ from: UINT, sightings: list(record({ row: ROW, ageMs: FLOAT }), 16) })
/** Each member takes seven bytes, and all must fit into one packet of a link. */
const CONFIGURATION = record({ id: UINT, number: UINT, members: list(UINT, 16_384) })

/** The bodies of the partition guard's messages. */
export const PARTITION_BODIES: Bodies<PartitionMessage> = {
  [PARTITION_TAGS.ask]: SIGHTINGS,
  [PARTITION_TAGS.answer]: SIGHTINGS,
  [PARTITION_TAGS.more]: SIGHTINGS,
  [PARTITION_TAGS.configurations]: record({ agreed: CONFIGURATION, proposed: list(CONFIGURATION, FEW) }),
}
