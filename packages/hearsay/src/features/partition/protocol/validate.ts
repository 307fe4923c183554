import { MAX_PROPOSED } from './agreement.ts'
import { MAX_LINKS } from './link-monitor.ts'
import { type AgedRecord, type InstanceRecord, type PartitionMessage } from './messages.ts'

/** The maximum number of records per message, chosen so that a message fits in one packet. */
export const MAX_SIGHTINGS = 16

/** The maximum value of a counter in a received message. A counter at this value can still be incremented safely. */
export const MAX_COUNTER = 0x10000000000000

/** Returns whether a message is within the protocol's bounds. */
export function isValidPartitionMessage(message: PartitionMessage, maxMembers: number): boolean {
  const { from, sightings } = message
  if (!isCount(from) || sightings.length > MAX_SIGHTINGS || !sightings.every(isValidSighting)) return false
  if (!('agreed' in message)) return true
  const { agreed, proposed, ended } = message
  const isList = (instances: readonly number[]): boolean => instances.length <= maxMembers && instances.every(isCount)
  return (
    proposed.length <= MAX_PROPOSED &&
    [agreed, ...proposed].every(({ id, number, members }) => isCount(id) && isCount(number) && isList(members)) &&
    isList(ended.map(({ instanceId }) => instanceId)) &&
    ended.every(({ ageMs }) => isCount(ageMs))
  )
}

/** Returns the highest counter (heartbeat or configuration number) in a valid message. */
export function highestCounter(message: PartitionMessage): number {
  const numbers = 'agreed' in message ? [message.agreed, ...message.proposed].map(({ number }) => number) : []
  const counters = message.sightings.map(({ record }) => Math.max(record.beat, record.agreed, record.highest))
  return Math.max(0, ...numbers, ...counters)
}

function isValidSighting({ record, ageMs }: AgedRecord): boolean {
  return Number.isFinite(ageMs) && ageMs >= 0 && isValidRecord(record)
}

function isValidRecord({ instanceId, beat, agreed, highest, votes, links, data }: InstanceRecord): boolean {
  const isBounded = votes.length <= MAX_PROPOSED && links.length <= MAX_LINKS
  const numbers = [instanceId, beat, agreed, highest, ...votes, ...links.map((end) => end.instanceId)]
  const progress = data === undefined ? [] : [data.round, data.replicas, data.unrepaired, data.unverified]
  return isBounded && numbers.every(isCount) && progress.every(isCount)
}

function isCount(number: number): boolean {
  return Number.isInteger(number) && number >= 0 && number < MAX_COUNTER
}
