import { setImmediate as yieldToEventLoop, setTimeout as sleep } from 'node:timers/promises'
import type { FastifyInstance } from 'fastify'
import type { HearsayNode } from 'hearsay'
import {
  holdersOf,
  describeRings,
  LIMITS,
  type RingDescription,
  type RingParticipant,
  shardOf,
} from 'hearsay/unstable/admin'
import type { InferOutput } from 'valibot'
import { ownersQuery, ringQuery } from './bodies.ts'
import { RequestError } from './request-error.ts'
import { SCHEMA, type Versioned } from './responses.ts'
import { validate } from './validate.ts'

/** A response for which the agent has asked the members of a ring. */
export interface Surveyed extends Versioned {
  /** The members that did not answer. If any of them owns keys in a ring, the reported ownership is inaccurate. */
  readonly silent: readonly string[]
}

/** `GET rings`. A ring's `members` count includes members that own no keys and only send requests. */
export interface RingsResponse extends Surveyed {
  readonly rings: readonly {
    readonly name: string
    readonly owners: number
    readonly members: number
    readonly keysToSend: number
    /** The lowest option `backups` of an owner. */
    readonly backups: number
    readonly keysWithoutBackup: number
  }[]
}

/** `GET ring`. */
export interface RingResponse extends Surveyed {
  readonly name: string
  /**
   * The ring's imbalance. For example, 1.2 means that the most overloaded member owns 1.2 times its fair share, given
   * its weight. Null if the ring has no owners.
   */
  readonly maxOverMean: number | null
  readonly members: readonly {
    readonly name: string
    readonly zone: string | null
    readonly weight: number
    /** The fraction of all keys that the member owns, from 0 to 1. */
    readonly share: number
    /** The member's request rate, measured over one second. Null if the member opened the ring during that second. */
    readonly requestsPerSecond: number | null
    readonly movedShards: number
    /** The number of keys that the member still has to hand over to other members. */
    readonly keysToSend: number
    readonly waiting: number
    /** The member's option `backups`. Only the ring of a sharded map has backups, and counts its keys. */
    readonly backups: number
    readonly keys: number
    /** The number of other members' keys of which it has a copy. */
    readonly backupKeys: number
    /** The number of its keys that have fewer backups than they should. */
    readonly keysWithoutBackup: number
  }[]
}

/** `GET ring/owners`. The first member in `owners` owns the key. The rest keep its backups, or are suggested for replicas. */
export interface RingOwnersResponse extends Surveyed {
  readonly name: string
  readonly key: string
  readonly owners: readonly {
    readonly name: string
    readonly zone: string | null
    readonly role: 'owner' | 'backup' | 'replica'
  }[]
}

const LOAD_WINDOW_MS = 1000

/** Adds the routes that describe the cluster's rings. The agent is not in any ring, so it asks the members. */
export function addRingRoutes(http: FastifyInstance, node: HearsayNode): void {
  http.get('/v1/hearsay/rings', () => listRings(node))
  http.get('/v1/hearsay/ring', ({ query }) => measureRing(node, validate(ringQuery, query)))
  http.get('/v1/hearsay/ring/owners', ({ query }) => findOwners(node, validate(ownersQuery, query)))
}

async function listRings(node: HearsayNode): Promise<RingsResponse> {
  const { rings, silent } = await describeRings(node)
  const summaries = rings.map((ring) => ({
    name: ring.name,
    owners: ring.placement.candidates.length,
    members: ring.participants.length,
    keysToSend: ring.participants.reduce((sum, { keysToSend }) => sum + keysToSend, 0),
    backups: lowestBackups(ring),
    keysWithoutBackup: ring.participants.reduce((sum, { keysWithoutBackup }) => sum + keysWithoutBackup, 0),
  }))
  return { schema: SCHEMA, rings: summaries, silent }
}

function lowestBackups({ participants }: RingDescription): number {
  const counts = participants.filter(({ weight }) => weight > 0).map(({ backups }) => backups)
  return counts.length === 0 ? 0 : Math.min(...counts)
}

async function measureRing(node: HearsayNode, query: { name: string }): Promise<RingResponse> {
  const startedAt = performance.now()
  const earlier = await findRing(node, query.name)
  await sleep(Math.max(0, startedAt + LOAD_WINDOW_MS - performance.now()))
  const seconds = (performance.now() - startedAt) / 1000
  const ring = await findRing(node, query.name)
  const shares = await sharesOf(ring)
  const rateOf = ({ member, served }: RingParticipant): number | null => {
    const before = earlier.participants.find((other) => other.member.instance === member.instance)?.served
    return before === undefined || before > served ? null : (served - before) / seconds
  }
  const members = ring.participants.map((participant) => {
    const { member, weight, claims, keysToSend, waiting, backups, keys, backupKeys, keysWithoutBackup } = participant
    const load = { share: shares.get(member.name) ?? 0, requestsPerSecond: rateOf(participant) }
    return {
      name: member.name,
      zone: member.zone ?? null,
      weight,
      ...load,
      movedShards: claims.size,
      keysToSend,
      waiting,
      backups,
      keys,
      backupKeys,
      keysWithoutBackup,
    }
  })
  const totalWeight = members.reduce((sum, { weight }) => sum + weight, 0)
  const ratios = members.filter(({ weight }) => weight > 0).map(({ share, weight }) => (share * totalWeight) / weight)
  const maxOverMean = ratios.length === 0 ? null : Math.max(...ratios)
  return { schema: SCHEMA, name: ring.name, maxOverMean, members, silent: ring.silent }
}

async function findOwners(node: HearsayNode, query: InferOutput<typeof ownersQuery>): Promise<RingOwnersResponse> {
  const { key, count } = query
  const ring = await findRing(node, query.name)
  const { placement, silent } = ring
  const isMap = ring.name.startsWith('map:')
  const names = isMap ? holdersOf(ring, key) : placement.owners(shardOf(key), Number(count)).map(({ name }) => name)
  const others = isMap ? ('backup' as const) : ('replica' as const)
  const owners = names.map((name, i) => ({
    name,
    zone: node.member(name)?.zone ?? null,
    role: i === 0 ? ('owner' as const) : others,
  }))
  if (owners.length === 0) throw new RequestError(404, 'ERR_EMPTY_RING', `no member owns keys in ring "${query.name}"`)
  return { schema: SCHEMA, name: query.name, key, owners, silent }
}

async function findRing(node: HearsayNode, wanted: string): Promise<RingDescription & { silent: readonly string[] }> {
  const { rings, silent } = await describeRings(node)
  const ring = rings.find((one) => one.name === wanted)
  if (ring !== undefined) return { ...ring, silent }
  const known = rings.length === 0 ? '' : `; the rings are: ${rings.map((one) => one.name).join(', ')}`
  const unknown = silent.length === 0 ? '' : `; no answer from: ${silent.join(', ')}`
  throw new RequestError(404, 'ERR_NOT_FOUND', `no member reports the ring "${wanted}"${known}${unknown}`)
}

/**
 * Computes each member's share of a ring. The computation yields to the event loop, because it can take seconds in a
 * large cluster.
 */
async function sharesOf({ placement }: RingDescription): Promise<Map<string | undefined, number>> {
  const shares = new Map<string | undefined, number>()
  for (let shard = 0; shard < LIMITS.shards; shard++) {
    const owner = placement.owner(shard)?.name
    shares.set(owner, (shares.get(owner) ?? 0) + 1 / LIMITS.shards)
    if (shard % 1024 === 0) await yieldToEventLoop()
  }
  return shares
}
