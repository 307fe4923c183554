import { HearsayError } from 'hearsay-common'
import { candidate, MAX_BACKUPS, MAX_CLAIMS, MAX_WEIGHT, Placement } from '../../core/placement.ts'
import type { Member } from '../../node/api.ts'
import type { BaseNode } from '../../node/base-node.ts'
import { arrayOf, isCount, numberUpTo, objectOf, textUpTo } from '../../plugin-api/shape.ts'
import { decodeBounded } from '../../plugin-api/structured-codec.ts'
import type { RpcApi } from '../rpc/index.ts'
import type { RingStats } from './api.ts'

/** The rpc method that returns a member's {@link RingReport}s, in the `structured` codec. */
export const DESCRIBE_METHOD = 'hearsay.ring.describe'

const TIMEOUT_MS = 2000
const MAX_RINGS = 10_000
const MAX_RESPONSE = { bytes: 4 * 1024 * 1024, values: 262_144, objects: 4 * MAX_RINGS, names: 64 }
type Count =
  | 'weight'
  | 'served'
  | 'waiting'
  | 'keysToSend'
  | 'backups'
  | 'keys'
  | 'backupKeys'
  | 'keysWithoutBackup'
  | 'bytes'
const isReport = objectOf({
  weight: numberUpTo(MAX_WEIGHT),
  served: isCount,
  waiting: isCount,
  keysToSend: isCount,
  backups: numberUpTo(MAX_BACKUPS),
  keys: isCount,
  backupKeys: isCount,
  keysWithoutBackup: isCount,
  bytes: isCount,
  claims: (claims) => claims instanceof Map && arrayOf(arrayOf(isCount, 2), MAX_CLAIMS)([...claims]),
})

/** A member's report of its own state in a ring. */
interface RingReport extends Pick<RingStats, 'name' | Count> {
  /**
   * The shards that were moved to the member, each with a generation number. If several members claim a shard, the
   * highest generation wins.
   */
  readonly claims: ReadonlyMap<number, number>
}

/** A member that has opened a ring. */
export interface RingParticipant extends RingReport {
  readonly member: Member
}

/** A description of a ring, built from its members' reports. It includes the placement of shards. */
export interface RingDescription {
  readonly name: string
  readonly participants: readonly RingParticipant[]
  readonly placement: Placement
}

/**
 * Asks all live hearsay members for their rings. `silent` contains the names of members that gave no valid answer. All
 * lists are sorted.
 *
 * @example
 * const { rings, silent } = await describeRings(node)
 */
export async function describeRings(node: BaseNode & RpcApi): Promise<{ rings: RingDescription[]; silent: string[] }> {
  const members = node
    .members()
    .filter(({ instance, status }) => instance !== undefined && status !== 'failed' && status !== 'left')
    .sort(byName)
  const answers = await Promise.all(members.map((member) => ask(node, member)))
  const byRing = new Map<string, RingParticipant[]>()
  for (const participant of answers.flatMap((answer) => answer ?? []))
    byRing.set(participant.name, [...(byRing.get(participant.name) ?? []), participant])
  const rings = [...byRing].map(([name, participants]) => {
    const candidates = participants.map(({ member, weight, claims }) =>
      candidate(member.name, weight, member.zone, claims),
    )
    return { name, participants, placement: new Placement(candidates) }
  })
  return { rings: rings.sort(byName), silent: members.filter((_, i) => !answers[i]).map(({ name }) => name) }
}

async function ask(node: RpcApi, member: Member): Promise<RingParticipant[] | undefined> {
  try {
    const response = await node.request(member, DESCRIBE_METHOD, '', { timeoutMs: TIMEOUT_MS })
    const reports = response.length > MAX_RESPONSE.bytes ? undefined : decodeBounded(response, MAX_RESPONSE)
    if (!arrayOf(objectOf({ name: textUpTo(256) }), MAX_RINGS)(reports)) return undefined
    const participants = (reports as RingReport[]).map((report) => toParticipant(report, member))
    const areDistinct = new Set(participants.map(({ name }) => name)).size === participants.length
    return areDistinct && participants.every(isReport) ? participants : undefined
  } catch (error) {
    const lacksPlugin = error instanceof HearsayError && ['ERR_NO_HANDLER', 'ERR_UNSUPPORTED'].includes(error.code)
    return lacksPlugin ? [] : undefined
  }
}

/** Copies only the known fields of a report. */
function toParticipant(report: RingReport, member: Member): RingParticipant {
  const { name, weight, served, waiting, keysToSend, claims, backups, keys, backupKeys, keysWithoutBackup, bytes } =
    report
  return {
    name,
    weight,
    served,
    waiting,
    keysToSend,
    claims,
    backups,
    keys,
    backupKeys,
    keysWithoutBackup,
    bytes,
    member,
  }
}

function byName(a: { readonly name: string }, b: { readonly name: string }): number {
  return a.name < b.name ? -1 : 1
}
