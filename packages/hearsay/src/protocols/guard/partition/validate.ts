import { MAX_PROPOSED } from './agreement.ts'
import { MAX_LINKS } from './link-monitor.ts'
import {
  type AgedRecord,
  type Configuration,
  type InstanceRecord,
  PARTITION_TAGS,
  type PartitionMessage,
} from './messages.ts'

/** The number of records per message, small enough to fit in a packet. */
export const MAX_SIGHTINGS = 16
/** The number of most recently stopped instances that a record lists. */
export const MAX_ENDED = 8

/** Larger numbers are rejected, so that counters always have room to grow. */
export const MAX_COUNTER = 0x10000000000000

/** Returns whether a message is within the protocol's bounds. */
export function isValidPartitionMessage(message: PartitionMessage, maxMembers: number): boolean {
  if (message.tag !== PARTITION_TAGS.configurations) {
    const { from, sightings } = message
    return isCount(from) && sightings.length <= MAX_SIGHTINGS && sightings.every(isValidSighting)
  }
  const { agreed, proposed } = message
  return (
    proposed.length <= MAX_PROPOSED &&
    [agreed, ...proposed].every((configuration) => isConfiguration(configuration, maxMembers))
  )
}

/** Returns the highest heartbeat or configuration number in a valid message. */
export function highestCounter(message: PartitionMessage): number {
  if (message.tag === PARTITION_TAGS.configurations)
    return Math.max(message.agreed.number, ...message.proposed.map(({ number }) => number))
  return Math.max(0, ...message.sightings.map(({ record }) => Math.max(record.beat, record.agreed, record.highest)))
}

function isConfiguration({ id, number, members }: Configuration, maxMembers: number): boolean {
  return isCount(id) && isCount(number) && members.length <= maxMembers && members.every(isCount)
}

function isValidSighting({ record, ageMs }: AgedRecord): boolean {
  return Number.isFinite(ageMs) && ageMs >= 0 && isValidRecord(record)
}

function isValidRecord({ instanceId, beat, ended, agreed, highest, votes, links, data }: InstanceRecord): boolean {
  const isBounded = ended.length <= MAX_ENDED && votes.length <= MAX_PROPOSED && links.length <= MAX_LINKS
  const numbers = [instanceId, beat, agreed, highest, ...ended, ...votes, ...links.map((end) => end.instanceId)]
  const progress = data === undefined ? [] : [data.round, data.replicas, data.unrepaired, data.unverified]
  return isBounded && numbers.every(isCount) && progress.every(isCount)
}

function isCount(number: number): boolean {
  return Number.isInteger(number) && number >= 0 && number < MAX_COUNTER
}
