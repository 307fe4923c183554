import { MAX_LINKS } from './link-monitor.ts'
import type { AgedRecord, InstanceRecord, PartitionMessage } from './messages.ts'

/** The maximum number of records per message, chosen so that a message fits in one packet. */
export const MAX_SIGHTINGS = 16

/** The maximum value of a counter in a received message. A counter at this value can still be incremented safely. */
export const MAX_COUNTER = 0x10000000000000

/** Returns whether a message is within the protocol's bounds. */
export function isValidPartitionMessage({ from, sightings }: PartitionMessage): boolean {
  return isCount(from) && sightings.length <= MAX_SIGHTINGS && sightings.every(isValidSighting)
}

/** Returns the highest heartbeat in a valid message. */
export function highestBeat({ sightings }: PartitionMessage): number {
  return Math.max(0, ...sightings.map(({ record }) => record.beat))
}

function isValidSighting({ record, ageMs }: AgedRecord): boolean {
  return Number.isFinite(ageMs) && ageMs >= 0 && isValidRecord(record)
}

function isValidRecord({ instanceId, beat, links, data }: InstanceRecord): boolean {
  const numbers = [instanceId, beat, ...links.map((end) => end.instanceId)]
  const progress = [data.round, data.replicas, data.unrepaired, data.unverified]
  return links.length <= MAX_LINKS && numbers.every(isCount) && progress.every(isCount)
}

function isCount(number: number): boolean {
  return Number.isInteger(number) && number >= 0 && number < MAX_COUNTER
}
