import { SURVEY } from '../../../hearsay/src/node/diagnosis/answers.ts'
import type { HearsayNode } from '../../../hearsay/src/node/hearsay-node.ts'
import { readSurvey, type SurveyAnswer } from './answers.ts'

/** How long members may take to answer; most need a few milliseconds, and Serf's agents never do. */
export const ANSWER_MS = 2000
/** One other member brings each answer as well: a datagram that is lost shall not look like a member that is silent. */
export const RELAY = 1

/** How a member stands. */
export interface SurveyedMember extends SurveyAnswer {
  readonly name: string
  /** How far its clock is ahead of this node's, ms, and by how much that may be wrong. */
  readonly skewMs: number
  readonly errorMs: number
}

/** How all members stand that are there, this node among them. */
export interface Survey {
  readonly members: readonly SurveyedMember[]
  /** They have the question, but do not know it: Serf's agents, and older nodes. */
  readonly strangers: readonly string[]
  /** Nothing came from them. */
  readonly silent: readonly string[]
}

/** Asks all members how they stand, or some. @throws HearsayError ERR_UNSUPPORTED, ERR_CLOSED */
export async function surveyMembers(node: HearsayNode, nodes?: readonly string[]): Promise<Survey> {
  const askedAt = node.diagnosis.now
  const whom = nodes === undefined ? {} : { nodes }
  const query = node.diagnosis.ask(SURVEY, new Uint8Array(0), { timeoutMs: ANSWER_MS, relay: RELAY, ...whom })
  const members: SurveyedMember[] = []
  for await (const { type, from, payload, afterMs } of query) {
    const answer = type === 'response' ? readSurvey(payload) : undefined
    if (answer === undefined) continue
    members.push({ name: from, ...answer, skewMs: answer.at - askedAt - afterMs / 2, errorMs: afterMs / 2 })
  }
  const { asked, silent } = await query.summary
  const known = new Set([...members.map(({ name }) => name), ...silent])
  return { members: members.toSorted(byName), strangers: asked.filter((name) => !known.has(name)), silent }
}

function byName(a: SurveyedMember, b: SurveyedMember): number {
  return a.name < b.name ? -1 : 1
}
