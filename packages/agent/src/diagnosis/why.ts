import type { HearsayNode, Member, QueryOptions } from 'hearsay'
import { encodeUtf8, isVisitor } from 'hearsay-common'
import { DIAGNOSTICS, type HistoryEntry, type MemberHistory } from 'hearsay/unstable/admin'
import { describeHistory, type TimelineEntry } from './describe-history.ts'
import { explainQuarantine } from './explain-quarantine.ts'
import { describeRefusals, explainRevocation, revokedMembers } from './explain-strict.ts'
import { type Conclusion, type Evidence, explain, INCIDENT_WINDOW_MS, type Span, wasRefused } from './explain.ts'
import { takeInventory } from './inventory.ts'
import { type OpinionResponse, readOpinion } from './responses.ts'
import { QUERY_TIMEOUT_MS, RELAY_FACTOR, surveyMembers } from './survey.ts'

/** The default number of peers to ask about a member's status. */
const MAX_WITNESSES = 4

/** One member's view of the member being diagnosed. */
export interface Opinion extends OpinionResponse {
  readonly from: string
  /** A human-readable version of `entries`. */
  readonly timeline: readonly TimelineEntry[]
}

/** The explanation of a member's status, with its history. */
export interface MemberExplanation extends Conclusion, MemberHistory {
  /** Null if the member has been reaped. */
  readonly member: Member | null
  /** The `entries` and `lastAck` in words. */
  readonly timeline: readonly TimelineEntry[]
  /** The other members' views, sorted by name. Null unless all members were asked. */
  readonly opinions: readonly Opinion[] | null
}

/**
 * Explains a member's status, based on the observations of this node and other members. If the member is alive, also
 * asks it whether it has restarted.
 * @param all - Whether to ask all of the other members.
 * @returns Undefined if the member is unknown.
 */
export async function explainMember(
  node: HearsayNode,
  name: string,
  all: boolean,
): Promise<MemberExplanation | undefined> {
  const { member, history } = await lookUp(node, name)
  if (member === undefined && history.entries.length === 0) return undefined
  const nearby = concurrentFailures(node, name, history.entries)
  const [witnesses, selfReport, opinions, alsoFailed] = await Promise.all([
    askWitnesses(node, name),
    fetchSelfReport(node, member),
    all ? fetchOpinions(node, name) : null,
    member?.status === 'failed' ? withoutExited(node, nearby.alsoFailed) : [],
  ])
  const { entries } = history
  const evidence: Evidence = {
    name,
    member,
    entries,
    now: node.diagnosis.now,
    undecrypted: node.stats().dropped['ERR_WRONG_KEY'],
    refusals: describeRefusals(node, name),
    witnesses,
    ...nearby,
    alsoFailed,
    ...selfReport,
  }
  const conclusion = revokedMembers(node).has(name)
    ? explainRevocation(name)
    : explainQuarantine(node, name, explain(evidence), opinions ?? witnesses)
  return {
    ...conclusion,
    member: member ?? null,
    ...history,
    timeline: describeHistory(entries, history.lastAck),
    opinions,
  }
}

/**
 * Returns a member and its history. A visitor (a node that joins briefly to run a command) asks other members for both,
 * because it has not seen what happened before it joined.
 */
async function lookUp(
  node: HearsayNode,
  name: string,
): Promise<{ member: Member | undefined; history: MemberHistory }> {
  const own = { member: node.member(name), history: node.diagnosis.history(name) }
  if (!isVisitor(node.name)) return own
  const [{ members }, witnesses] = await Promise.all([takeInventory(node), askWitnesses(node, name)])
  const { entries } = witnesses.find((witness) => witness.entries.length > 0) ?? own.history
  return { member: members.find((member) => member.name === name) ?? own.member, history: { ...own.history, entries } }
}

/** Asks a few other live members what they know about the member `name`. */
async function askWitnesses(node: HearsayNode, name: string): Promise<readonly Opinion[]> {
  const others = node.members().filter((other) => !other.self && other.name !== name && other.status === 'alive')
  const nodes = others.slice(0, MAX_WITNESSES).map((other) => other.name)
  if (!node.diagnosis.canAsk) return []
  const opinions = await Promise.all(nodes.map((witness) => fetchOpinions(node, name, { nodes: [witness] })))
  return opinions.flat()
}

/** Filters out members whose process has exited. A refused connection counts as proof of an exit. */
async function withoutExited(node: HearsayNode, names: readonly string[]): Promise<string[]> {
  const hasExited = await Promise.all(
    names.map(async (name, i) => {
      const witnesses = i < MAX_WITNESSES ? await askWitnesses(node, name) : []
      return wasRefused({ entries: node.diagnosis.history(name).entries, witnesses })
    }),
  )
  return names.filter((_, i) => !hasExited[i])
}

/** Asks the members what they know about one member. */
async function fetchOpinions(node: HearsayNode, name: string, filter: QueryOptions = {}): Promise<readonly Opinion[]> {
  const opinions: Opinion[] = []
  const options = { timeoutMs: QUERY_TIMEOUT_MS, relay: RELAY_FACTOR, ...filter }
  for await (const { type, from, payload } of node.diagnosis.ask(DIAGNOSTICS.opinion, encodeUtf8(name), options)) {
    const response = type === 'response' ? readOpinion(payload) : undefined
    if (response !== undefined) opinions.push({ from, ...response, timeline: describeHistory(response.entries) })
  }
  return opinions.toSorted((a, b) => (a.from < b.from ? -1 : 1))
}

/** Asks the member for its uptime, and for the periods in which it suspected this node. */
async function fetchSelfReport(
  node: HearsayNode,
  member: Member | undefined,
): Promise<Pick<Evidence, 'upMs' | 'suspectedUs'>> {
  const canQuery = member?.status === 'alive' && !member.self && node.diagnosis.canAsk
  if (!canQuery) return { upMs: undefined, suspectedUs: undefined }
  const nodes = [member.name]
  const [survey, [opinion]] = await Promise.all([surveyMembers(node, nodes), fetchOpinions(node, node.name, { nodes })])
  const [itself] = survey.members
  const skewMs = itself?.skewMs ?? 0
  const suspectedUs =
    opinion && suspectedSpans(opinion.entries).map(({ from, to }) => ({ from: from - skewMs, to: to - skewMs }))
  return { upMs: itself?.upMs, suspectedUs }
}

/** Returns the periods in which a member was suspect or failed. */
function suspectedSpans(entries: readonly HistoryEntry[]): readonly Span[] {
  const spans: Span[] = []
  let from: number | undefined
  for (const { type, at } of entries) {
    if (type === 'suspect' || type === 'fail') from ??= at
    else if (from !== undefined && (type === 'join' || type === 'refute')) {
      spans.push({ from, to: at })
      from = undefined
    }
  }
  return from === undefined ? spans : [...spans, { from, to: Number.POSITIVE_INFINITY }]
}

/**
 * Finds the members that failed at about the same time as `name`. In the result, `others` is the number of members
 * checked.
 */
function concurrentFailures(
  node: HearsayNode,
  name: string,
  entries: readonly HistoryEntry[],
): Pick<Evidence, 'alsoFailed' | 'others'> {
  const others = node.members().filter((other) => !other.self && other.name !== name && other.status !== 'left')
  const failedAt = entries.findLast(({ type }) => type === 'fail')?.at ?? Number.NaN
  const isNear = ({ type, at }: HistoryEntry): boolean =>
    type === 'fail' && Math.abs(at - failedAt) < INCIDENT_WINDOW_MS
  const also = others.filter(
    (other) => other.status === 'failed' && node.diagnosis.history(other.name).entries.some(isNear),
  )
  return { alsoFailed: also.map((other) => other.name), others: others.length }
}
