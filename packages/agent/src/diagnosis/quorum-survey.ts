import type { Finding, HearsayNode } from 'hearsay'
import { MAX_DESCRIBED, VISITOR_METHODS } from 'hearsay-common'
import type { QuorumState, QuorumVoter } from 'hearsay/plugins'
import * as v from 'valibot'
import { askMembers, findingList, reportedBy } from './inventory.ts'

/** One member's view of the voters. */
export interface QuorumReport extends QuorumState {
  readonly member: string
  /** Whether the member keeps keys or runs a singleton. */
  readonly mayTakeOver: boolean
}

/** The members' reports about the voters. Members without the quorum plugin are left out. */
export interface QuorumSurvey {
  /** The best informed report comes first: see {@link rank}. */
  readonly reports: readonly QuorumReport[]
  /** What the other members report about missing or rival machines. */
  readonly findings: readonly Finding[]
  readonly silent: readonly string[]
}

const text = v.pipe(v.string(), v.maxLength(256))

/** The voters in a member's response. */
export const voterList: v.GenericSchema<unknown, readonly QuorumVoter[]> = v.pipe(
  v.array(
    v.object({
      name: text,
      host: text,
      isLive: v.boolean(),
      isWitness: v.boolean(),
      isRecord: v.optional(v.boolean(), false),
      breaksTies: v.boolean(),
      isCritical: v.boolean(),
    }),
  ),
  v.maxLength(MAX_DESCRIBED),
)

const response = v.object({
  quorum: v.optional(v.object({ hasQuorum: v.boolean(), mayTakeOver: v.boolean(), voters: voterList })),
  findings: v.optional(findingList, []),
})

/** Asks the live members, or the first `max` of them, for their view of the voters. */
export async function surveyQuorum(node: HearsayNode, max?: number): Promise<QuorumSurvey> {
  const { answers, silent } = await askMembers(node, VISITOR_METHODS.node, 'quorum', response, max)
  const reports = answers.flatMap(([member, { quorum }]) => (quorum === undefined ? [] : { member, ...quorum }))
  const findings = answers.flatMap(([member, own]) => (member === node.name ? [] : reportedBy(member, own.findings)))
  return { reports: reports.sort((a, b) => rank(b) - rank(a) || (a.member < b.member ? -1 : 1)), findings, silent }
}

/** Returns a voter's name and address, for a message. */
export function nameVoter({ name, host }: QuorumVoter): string {
  return `${name} (${host})`
}

/** Returns the evidence, if there is any, that the reports come from both sides of a partition. Neither side is dead then. */
export function findDivision(reports: readonly QuorumReport[]): string | undefined {
  const serving = reports.find(({ hasQuorum }) => hasQuorum)
  const waiting = reports.find(({ hasQuorum }) => !hasQuorum)
  if (serving && waiting) return `${serving.member} has a quorum, although ${waiting.member} has none`
  const live = reports.flatMap(({ voters }) => voters.filter(({ isLive }) => isLive))
  for (const { member, voters } of reports) {
    // A voter goes by the name of any of its processes, so its address counts too. Neither does if a live voter shares it.
    const unreached = live.filter((one) => !voters.some(({ isLive, name }) => isLive && name === one.name))
    const isShared = (host: string): boolean => voters.some((voter) => voter.isLive && voter.host === host)
    const isRunning = ({ name, host }: QuorumVoter): boolean =>
      unreached.some((one) => one.name === name || (one.host === host && !isShared(host)))
    const running = voters.find((voter) => !voter.isLive && isRunning(voter))
    if (running) return `${nameVoter(running)} still runs, although ${member} cannot reach it`
  }
  return undefined
}

/** A member that keeps keys follows the voters most closely. One that has only just started knows none. */
function rank({ voters, mayTakeOver, hasQuorum }: QuorumReport): number {
  return 4 * Number(voters.length > 0) + 2 * Number(mayTakeOver) + Number(hasQuorum)
}
