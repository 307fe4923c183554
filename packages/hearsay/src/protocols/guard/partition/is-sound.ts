import { PARTITION_TAGS } from '../../../core/tags.ts'
import { MAX_PROPOSED } from './agreement.ts'
import { MAX_LINKS } from './links.ts'
import type { Configuration, PartitionMessage, Row, Sighting } from './messages.ts'

/** Rows in one message: few enough for a packet. */
export const MAX_SIGHTINGS = 16
/** Processes of whose end a row tells: the last ones. */
export const MAX_ENDED = 8

/** Greater numbers are not believed: there must always be a later one. */
const MOST = 0x10000000000000

/** Whether a message makes sense, as far as one can see. */
export function isSound(message: PartitionMessage, maxMembers: number): boolean {
  if (message.tag !== PARTITION_TAGS.configurations) {
    const { from, sightings } = message
    return isCount(from) && sightings.length <= MAX_SIGHTINGS && sightings.every(isSoundSighting)
  }
  const { agreed, proposed } = message
  return proposed.length <= MAX_PROPOSED && [agreed, ...proposed].every((one) => isConfiguration(one, maxMembers))
}

function isConfiguration({ id, number, members }: Configuration, maxMembers: number): boolean {
  return isCount(id) && isCount(number) && members.length <= maxMembers && members.every(isCount)
}

function isSoundSighting({ row, ageMs }: Sighting): boolean {
  return Number.isFinite(ageMs) && ageMs >= 0 && isSoundRow(row)
}

function isSoundRow({ life, beat, ended, agreed, highest, votes, links, data }: Row): boolean {
  const isBounded = ended.length <= MAX_ENDED && votes.length <= MAX_PROPOSED && links.length <= MAX_LINKS
  const numbers = [life, beat, agreed, highest, ...ended, ...votes, ...links.map((end) => end.life)]
  return isBounded && numbers.every(isCount) && (data === undefined || (data.unrepaired >= 0 && isCount(data.digest)))
}

function isCount(number: number): boolean {
  return Number.isInteger(number) && number >= 0 && number < MOST
}
