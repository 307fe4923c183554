import { type Finding, HearsayError, type HearsayNode, type Member } from 'hearsay'
import { isVisitor, MAX_DESCRIBED, VISITOR_METHODS } from 'hearsay-common'
import * as v from 'valibot'
import type { ClusterStoresResponse } from '../browse/responses.ts'
import { SCHEMA } from '../http/responses.ts'
import { readPeerJson } from '../peer-json.ts'

const TIMEOUT_MS = 2000
const MAX_RESPONSE_BYTES = 1024 * 1024
/** How many members are asked for their findings, their voters, and the members that have gone. */
export const MAX_ASKED = 32

const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0))
const text = (max: number) => v.pipe(v.string(), v.maxLength(max))
const list = <Item extends v.GenericSchema>(item: Item) => v.pipe(v.array(item), v.maxLength(MAX_DESCRIBED))

const storeList = list(
  v.object({
    name: text(128),
    size: count,
    codec: v.optional(text(16)),
    conflicts: list(v.tuple([text(1024), v.picklist(['all', 'last-writer'])])),
    limits: v.object({ tombstoneMs: count, maxValueBytes: count, maxKeys: count, causalMs: count }),
    isReadOnly: v.optional(v.boolean()),
  }),
)

const recovery = v.object({ started: v.optional(v.boolean()) })

/** The findings in a member's response. */
export const findingList: v.GenericSchema<unknown, readonly Finding[]> = v.pipe(
  list(v.object({ code: text(64), message: text(4096), advice: text(4096) })),
  v.transform((findings) => findings as Finding[]), // a newer member can report a code that this version lacks
)

const transport = v.picklist(['up', 'down', 'unknown'])
const nodeReport = v.object({
  findings: findingList,
  gone: list(
    v.object({
      name: text(128),
      instance: v.optional(text(12)),
      address: text(64),
      host: text(64),
      port: count,
      region: v.optional(text(64)),
      zone: v.optional(text(64)),
      status: v.picklist(['failed', 'left']),
      tags: v.record(text(512), text(512)),
      incarnation: count,
      versions: v.tuple([count, count, count, count, count, count]),
      statusLtime: count,
      transports: v.object({ datagram: transport, stream: transport }),
      self: v.literal(false),
    }),
  ),
})

/** Asks all members for their stores, or for the one named `only`. */
export async function surveyStores(node: HearsayNode, only = ''): Promise<ClusterStoresResponse> {
  const { answers, silent } = await askMembers(node, VISITOR_METHODS.stores, only, storeList)
  const stores = new Map<string, ClusterStoresResponse['stores'][number]>()
  for (const { name, size, codec = null, conflicts, limits } of answers.flatMap(([, own]) => own)) {
    const known = stores.get(name)
    const settings = { ...limits, conflicts: Object.fromEntries(conflicts) }
    const isBetter = known === undefined || (known.codec === null && codec !== null) // an agent's store has no codec
    const store = isBetter ? { name, codec, settings } : known
    stores.set(name, { ...store, size: Math.max(size, known?.size ?? 0), replicas: 1 + (known?.replicas ?? 0) })
  }
  const isTruncated = answers.some(([, own]) => own.length === MAX_DESCRIBED)
  return { schema: SCHEMA, isTruncated, stores: [...stores.values()].sort(byName), silent }
}

/**
 * Checks whether a visitor (a node that joins briefly to run a command) may write to a store. A visitor has no vote in
 * the quorum, so it asks the members whether their partition policy has made the store read-only.
 * @throws {HearsayError} `ERR_NO_QUORUM`, or `ERR_UNAVAILABLE` if no member with the store has answered.
 */
export async function assertMayWrite(node: HearsayNode, store: string): Promise<void> {
  if (!isVisitor(node.name)) return
  const { answers } = await askMembers(node, VISITOR_METHODS.stores, store, storeList)
  const [member] = answers.find(([, own]) => own.some(({ isReadOnly }) => isReadOnly)) ?? []
  if (member !== undefined)
    throw new HearsayError('ERR_NO_QUORUM', `store "${store}" is read-only on ${member}, which has no quorum`)
  if (answers.every(([, own]) => own.length === 0))
    throw new HearsayError('ERR_UNAVAILABLE', `no member with store "${store}" has answered, so nothing was written`)
}

/**
 * Asks the members to run `bootstrap`, and returns whether one has started a cluster. An agent runs it on its own node.
 * A visitor (a node that joins briefly to run a command) has no vote, so it must ask the members.
 * @throws {HearsayError} `ERR_OUTCOME_UNKNOWN` if a member has not answered.
 */
export async function bootstrapMembers(node: HearsayNode): Promise<boolean> {
  const { answers, silent } = await askMembers(node, VISITOR_METHODS.recover, 'bootstrap', recovery)
  if (silent.length > 0)
    throw new HearsayError('ERR_OUTCOME_UNKNOWN', `${silent.join(', ')} did not answer: run "hearsay doctor"`)
  return answers.some(([, { started }]) => started)
}

/**
 * Tells the members that an operator has taken over, so that those with the `partition` option stop waiting for the
 * expected number of nodes. Returns the members that have not answered.
 */
export async function announceTakeOver(node: HearsayNode): Promise<readonly string[]> {
  return (await askMembers(node, VISITOR_METHODS.recover, 'accept-size', recovery)).silent
}

/**
 * Returns the node's members and findings. A visitor has not seen who failed before it joined, and runs none of the
 * application's features, so it adds what the members report.
 */
export async function takeInventory(node: HearsayNode): Promise<{ members: Member[]; findings: Finding[] }> {
  const { answers } = await askMembers(node, VISITOR_METHODS.node, '', nodeReport, isVisitor(node.name) ? MAX_ASKED : 0)
  const members = [...answers.flatMap(([, { gone }]) => gone as Member[]), ...node.members()]
  const reported = answers.flatMap(([name, { findings }]) => reportedBy(name, findings))
  return {
    members: [...new Map(members.map((member) => [member.name, member])).values()].sort(byName),
    findings: [...node.findings(), ...reported],
  }
}

/** Returns whether any live member lists a member, or waits for it, for example as a missing witness. */
export async function isKnownToMembers(node: HearsayNode, name: string): Promise<boolean> {
  const { answers } = await askMembers(node, VISITOR_METHODS.node, `knows ${name}`, v.object({ isKnown: v.boolean() }))
  return answers.some(([, { isKnown }]) => isKnown)
}

/** Puts the name of a member before each of its findings. */
export function reportedBy(member: string, findings: readonly Finding[]): Finding[] {
  return findings.map((finding) => ({ ...finding, message: `${member}: ${finding.message}` }))
}

/** Calls a method on the live members, or on the first `max` of them, and validates their JSON responses. */
export async function askMembers<T>(
  node: HearsayNode,
  method: string,
  payload: string,
  schema: v.GenericSchema<unknown, T>,
  max: number = Infinity,
): Promise<{ answers: [member: string, answer: T][]; silent: string[] }> {
  const live = node.members().filter(({ instance, status }) => instance && (status === 'alive' || status === 'suspect'))
  const answers: [member: string, answer: T][] = []
  const silent: string[] = []
  const ask = async ({ name }: Member): Promise<void> => {
    try {
      const response = await node.request(name, method, payload, { timeoutMs: TIMEOUT_MS })
      const answer = readPeerJson(schema, response, MAX_RESPONSE_BYTES)
      if (answer === undefined) silent.push(name)
      else answers.push([name, answer])
    } catch (error) {
      if (!(error instanceof HearsayError && error.code === 'ERR_NO_HANDLER')) silent.push(name)
    }
  }
  await Promise.all(live.slice(0, max).map(ask))
  return { answers, silent: silent.sort() }
}

function byName(a: { readonly name: string }, b: { readonly name: string }): number {
  return a.name < b.name ? -1 : 1
}
