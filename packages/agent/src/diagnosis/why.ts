import { encodeUtf8 } from '../../../hearsay/src/base/utf8.ts'
import type { Member } from '../../../hearsay/src/node/api.ts'
import { OPINION } from '../../../hearsay/src/node/diagnosis/answers.ts'
import type { MemberFact, MemberHistory } from '../../../hearsay/src/node/diagnosis/chronicle-api.ts'
import type { HearsayNode } from '../../../hearsay/src/node/hearsay-node.ts'
import type { QueryOptions } from '../../../hearsay/src/node/queries/query-api.ts'
import { type OpinionAnswer, readOpinion } from './answers.ts'
import { type Conclusion, type Evidence, explain, NEAR_MS, type Span } from './explain.ts'
import { ANSWER_MS, RELAY, surveyMembers } from './survey.ts'

/** What another member knows of the one in question. */
export interface Opinion extends OpinionAnswer {
  readonly from: string
}

/** Why a member stands as it does, as far as this node can find out. */
export interface Why extends Conclusion, MemberHistory {
  /** Null if it has been forgotten. */
  readonly member: Member | null
  /** What the others know, by name; null if they were not asked. */
  readonly opinions: readonly Opinion[] | null
}

/**
 * Finds out why a member stands as it does. The member itself is asked too, if it is there: only it knows whether it ran.
 * @param all whether to ask every other member
 * @returns undefined if nothing is known of it
 */
export async function whyMember(node: HearsayNode, name: string, all: boolean): Promise<Why | undefined> {
  const member = node.member(name)
  const history = node.diagnosis.history(name)
  if (member === undefined && history.facts.length === 0) return undefined
  const opinions = all ? opinionsOn(node, name) : null
  const evidence: Evidence = {
    name,
    member,
    facts: history.facts,
    now: node.diagnosis.now,
    ...othersOf(node, name, history.facts),
    ...(await testimonyOf(node, member)),
  }
  return { ...explain(evidence), member: member ?? null, ...history, opinions: await opinions }
}

/** What every member knows of one. */
async function opinionsOn(node: HearsayNode, name: string, whom: QueryOptions = {}): Promise<readonly Opinion[]> {
  const opinions: Opinion[] = []
  const options = { timeoutMs: ANSWER_MS, relay: RELAY, ...whom }
  for await (const { type, from, payload } of node.diagnosis.ask(OPINION, encodeUtf8(name), options)) {
    const answer = type === 'response' ? readOpinion(payload) : undefined
    if (answer !== undefined) opinions.push({ from, ...answer })
  }
  return opinions.toSorted((a, b) => (a.from < b.from ? -1 : 1))
}

/** What the member itself says: for how long it has run, and when it missed this node. */
async function testimonyOf(
  node: HearsayNode,
  member: Member | undefined,
): Promise<Pick<Evidence, 'upMs' | 'missedUs'>> {
  const isAskable = member?.status === 'alive' && !member.self && node.diagnosis.canAsk
  if (!isAskable) return { upMs: undefined, missedUs: undefined }
  const nodes = [member.name]
  const [survey, [opinion]] = await Promise.all([surveyMembers(node, nodes), opinionsOn(node, node.name, { nodes })])
  const [itself] = survey.members
  const ahead = itself?.skewMs ?? 0
  const missedUs = opinion && spansOf(opinion.facts).map(({ from, to }) => ({ from: from - ahead, to: to - ahead }))
  return { upMs: itself?.upMs, missedUs }
}

/** When a member was suspected or held for dead. */
function spansOf(facts: readonly MemberFact[]): readonly Span[] {
  const spans: Span[] = []
  let from: number | undefined
  for (const { type, at } of facts) {
    if (type === 'suspect' || type === 'fail') from ??= at
    else if (from !== undefined && (type === 'join' || type === 'refute')) {
      spans.push({ from, to: at })
      from = undefined
    }
  }
  return from === undefined ? spans : [...spans, { from, to: Number.POSITIVE_INFINITY }]
}

/** Who else was found dead when the member was, of all others that did not leave. */
function othersOf(
  node: HearsayNode,
  name: string,
  facts: readonly MemberFact[],
): Pick<Evidence, 'alsoFailed' | 'others'> {
  const others = node.members().filter((other) => !other.self && other.name !== name && other.status !== 'left')
  const failedAt = facts.findLast(({ type }) => type === 'fail')?.at ?? Number.NaN
  const isNear = ({ type, at }: MemberFact): boolean => type === 'fail' && Math.abs(at - failedAt) < NEAR_MS
  const also = others.filter(
    (other) => other.status === 'failed' && node.diagnosis.history(other.name).facts.some(isNear),
  )
  return { alsoFailed: also.map((other) => other.name), others: others.length }
}
