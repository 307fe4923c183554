import { decodeUtf8, encodeUtf8, HearsayError, isVisitor, MAX_DESCRIBED } from 'hearsay-common'
import type { BaseNode } from '../../node/base-node.ts'
import type { PluginContext } from '../../node/plugin.ts'
import { VERSION } from '../../node/version.ts'
import { awaitedMembers } from '../../plugin-api/awaited-members.ts'
import { log } from '../../plugin-api/context.ts'
import type { Partition } from '../partition/index.ts'
import type { Voting } from '../quorum/index.ts'
import type { QueryEngine } from '../serf/index.ts'
import type { MemberHistoryLog } from './member-history-log.ts'
import { groupOf, viewDigest } from './view-digest.ts'

/** The findings about missing or rival machines. An agent keeps no keys, so it learns of them only from the members. */
const QUORUM_CODES: readonly string[] = ['ERR_NO_QUORUM', 'ERR_NO_WITNESS', 'ERR_UNAVAILABLE', 'ERR_FOREIGN_CLUSTER']
const KNOWS = 'knows '

/** The query for a node's status and a digest of its member list. */
export const SURVEY = '_hearsay_survey'
/** The query for a page of a node's member list. The payload comes from {@link viewRequest}. */
export const VIEW = '_hearsay_view'
/**
 * The query that asks a node what it knows about a member. The payload is the member's name. The response contains the
 * member's status and history.
 */
export const OPINION = '_hearsay_opinion'
/**
 * The RPC method that asks a node for the status and last probe result of some members. The payload is a JSON array of
 * their names.
 */
export const REPORT = 'hearsay.members.describe'
/** The maximum number of members in one {@link REPORT} request. */
export const MAX_REPORTED = 32
const RECENT_PROBES = 8

/**
 * Registers the handlers for the diagnostic queries. A response never exceeds `maxBytes`. Responses use JSON so that
 * different hearsay versions can read them.
 */
export function handleDiagnosticQueries(
  queries: QueryEngine,
  context: PluginContext,
  history: MemberHistoryLog,
  partition: Partition | undefined,
): void {
  const { node, host } = context
  const startedAt = host.wallClock()
  queries.handle(SURVEY, (_payload, maxBytes) => {
    const survey = buildSurvey(context, startedAt, partition)
    const names = node.stats().relayed.map(({ member }) => member)
    return encodeLargestPrefix(names, (relayed) => ({ ...survey, relayed }), maxBytes)
  })
  queries.handle(VIEW, (payload, maxBytes) => respondWithView(node, payload, maxBytes))
  queries.handle(OPINION, (payload, maxBytes) => respondWithOpinion(node, history, payload, maxBytes))
}

/**
 * Encodes a request for a page of a member list.
 *
 * @param groups - The digest groups to include.
 * @param after - The last member name of the previous page.
 * @example
 * node.diagnosis.ask(DIAGNOSTICS.view, viewRequest([0, 1], ''), { timeoutMs: 1000 })
 */
export function viewRequest(groups: readonly number[], after: string): Uint8Array {
  const request = Uint8Array.of(0, 0, 0, 0, ...encodeUtf8(after))
  new DataView(request.buffer).setUint32(
    0,
    groups.reduce((bits, group) => bits | (1 << group), 0),
  )
  return request
}

/**
 * Tells a visitor this node's findings, and the members that have failed or left. Any member can ask for the part
 * `quorum` instead, which is this node's view of the voters, with its findings about them. The part
 * `knows NAME` says whether this node lists a member, or waits for it.
 */
export function describeNode(context: PluginContext, part: string, caller: string): string {
  const { node } = context
  if (part.startsWith(KNOWS)) {
    const name = part.slice(KNOWS.length)
    return JSON.stringify({ isKnown: node.member(name) !== undefined || context.use(awaitedMembers()).has(name) })
  }
  if (part === 'quorum') {
    const voting = votingOf(node)
    if (voting === undefined) return '{}'
    const findings = node.findings().filter(({ code }) => QUORUM_CODES.includes(code))
    const quorum = { ...voting.status(), mayTakeOver: voting.mayTakeOver }
    return JSON.stringify({ quorum, findings: findings.slice(0, MAX_DESCRIBED) })
  }
  if (!isVisitor(caller)) throw new HearsayError('ERR_UNSUPPORTED', 'a node describes itself only to visitors')
  const gone = ['failed', 'left'].flatMap((wanted) => node.members().filter(({ status }) => status === wanted))
  const findings = node.findings().map((finding) =>
    // The URL of a seed may contain a secret.
    finding.code === 'ERR_NO_SEED' ? { ...finding, message: 'it has not reached its seeds' } : finding,
  )
  return JSON.stringify({ findings: findings.slice(0, MAX_DESCRIBED), gone: gone.slice(0, MAX_DESCRIBED) })
}

/**
 * Runs `hearsay bootstrap` or `hearsay take-over` on this node at the request of a visitor (a node that joins briefly to
 * run a command). One member takes over, and all then get `accept-size`, because in strict mode they do not take that
 * member's word for it. Returns the result as JSON.
 */
export async function recover(
  context: PluginContext,
  partition: Partition | undefined,
  action: string,
  caller: string,
): Promise<string> {
  if (!isVisitor(caller)) throw new HearsayError('ERR_UNSUPPORTED', 'a node takes this request only from visitors')
  if (action === 'bootstrap') return JSON.stringify({ started: context.node.bootstrap() })
  const voting = votingOf(context.node)
  if (action === 'take-over' && voting !== undefined) {
    log(context, { visitor: caller }, 'a visitor has declared the missing machines dead')
    return JSON.stringify(await voting.takeOver())
  }
  if (action === 'accept-size') partition?.acceptSize()
  return '{}'
}

/** `context.use()` would add the quorum to every node. */
function votingOf(node: BaseNode): Voting | undefined {
  return 'quorum' in node ? (node.quorum as Voting) : undefined
}

function buildSurvey(
  { node, host, keyring }: PluginContext,
  startedAt: number,
  partition: Partition | undefined,
): object {
  const at = host.wallClock()
  return {
    view: viewDigest(node.members()),
    version: VERSION,
    at,
    upMs: at - startedAt,
    health: node.health,
    lagMs: Math.round(node.stats().eventLoopLagMs),
    keys: (keyring?.fingerprints ?? []).slice(0, MAX_KEYS),
    quorumStatus: partition?.view.quorumStatus ?? null,
  }
}

/** The maximum number of keys reported. A keyring has two or three keys during a rotation. */
const MAX_KEYS = 8

function respondWithView(node: BaseNode, payload: Uint8Array, maxBytes: number): Uint8Array | undefined {
  if (payload.length < 4) return undefined
  const bits = new DataView(payload.buffer, payload.byteOffset).getUint32(0)
  const after = decodeUtf8(payload, 4)
  const selected = node.members().filter(({ name }) => name > after && (bits & (1 << groupOf(name))) !== 0)
  const members = selected.map(({ name, status, incarnation }) => [name, status, incarnation])
  return encodeLargestPrefix(members, (some) => ({ members: some, more: some.length < members.length }), maxBytes)
}

/**
 * Responds with a report. The report covers the requested members, plus the members that this node probed most
 * recently.
 */
export function respondWithReport(
  { node, host }: PluginContext,
  history: MemberHistoryLog,
  payload: Uint8Array,
): string {
  if (payload.length > 65_536) throw new HearsayError('ERR_TOO_LARGE', 'the list of members exceeds 64 KiB')
  const { relayed } = node.stats()
  const describe = (name: string) => ({
    status: node.member(name)?.status ?? null,
    lastAck: history.get(name).lastAck,
    via: relayed.find(({ member }) => member === name)?.via,
  })
  const members = (JSON.parse(decodeUtf8(payload)) as string[]).slice(0, MAX_REPORTED).map(describe)
  const acks = node.members().flatMap(({ name }) => {
    const { lastAck } = history.get(name)
    return lastAck === null ? [] : [{ name, ...lastAck }]
  })
  const probes = acks.sort((a, b) => b.at - a.at).slice(0, RECENT_PROBES)
  return JSON.stringify({ at: host.wallClock(), members, probes })
}

/** Responds with this node's view of a member: the status and the most recent history entries. */
function respondWithOpinion(
  node: BaseNode,
  history: MemberHistoryLog,
  payload: Uint8Array,
  maxBytes: number,
): Uint8Array | undefined {
  const name = decodeUtf8(payload)
  const { status = null, incarnation = 0 } = node.member(name) ?? {}
  const entries = history.get(name).entries.toReversed()
  return encodeLargestPrefix(entries, (some) => ({ status, incarnation, entries: some.toReversed() }), maxBytes)
}

/** Encodes a response with as many `items` as fit in `maxBytes`, taken from the start of the list. */
function encodeLargestPrefix<T>(
  items: readonly T[],
  response: (some: readonly T[]) => object,
  maxBytes: number,
): Uint8Array | undefined {
  let low = 0
  let high = items.length
  while (low < high) {
    const middle = Math.ceil((low + high) / 2)
    if (encodeIfFits(response(items.slice(0, middle)), maxBytes) === undefined) high = middle - 1
    else low = middle
  }
  return encodeIfFits(response(items.slice(0, low)), maxBytes)
}

function encodeIfFits(response: object, maxBytes: number): Uint8Array | undefined {
  const bytes = encodeUtf8(JSON.stringify(response))
  return bytes.length <= maxBytes ? bytes : undefined
}
