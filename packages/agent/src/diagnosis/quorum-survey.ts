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

/** The record of the setting `witness`, as all members together see it. */
export interface RecordSummary {
  readonly name: string
  /** False while the machines need no witness, or have replaced it because it is unreachable. */
  readonly isVoter: boolean
  /** The time since any member has read or written it, in milliseconds. Null if none has. */
  readonly lastContactMs: number | null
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

const record = v.object({ name: text, lastContactMs: v.optional(v.pipe(v.number(), v.finite(), v.minValue(0))) })

const response = v.object({
  quorum: v.optional(
    v.object({ hasQuorum: v.boolean(), mayTakeOver: v.boolean(), voters: voterList, record: v.optional(record) }),
  ),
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
export function nameVoter({ name, host, isRecord }: QuorumVoter): string {
  return isRecord ? `the record ${name}` : `${name} (${host})`
}

/** Returns the witness record, or null if no member has one. The voters take turns, so the latest contact counts. */
export function summarizeRecord(reports: readonly QuorumReport[]): RecordSummary | null {
  const records = reports.flatMap((report) => report.record ?? [])
  const name = records[0]?.name
  if (name === undefined) return null
  const contacts = records.flatMap((one) => (one.name === name ? (one.lastContactMs ?? []) : []))
  const isVoter = reports[0]?.voters.some(({ isRecord }) => isRecord) ?? false
  return { name, isVoter, lastContactMs: contacts.length > 0 ? Math.round(Math.min(...contacts)) : null }
}

/** Returns the evidence, if there is any, that the reports come from both sides of a partition. Neither side is dead then. */
export function findDivision(reports: readonly QuorumReport[]): string | undefined {
  const serving = reports.find(({ hasQuorum }) => hasQuorum)
  const waiting = reports.find(({ hasQuorum }) => !hasQuorum)
  if (serving && waiting) return `${serving.member} has a quorum, although ${waiting.member} has none`
  // One worker may reach the record while another does not. That says nothing about the machines.
  const machinesOf = ({ voters }: QuorumReport): QuorumVoter[] => voters.filter(({ isRecord }) => !isRecord)
  const live = reports.flatMap(machinesOf).filter(({ isLive }) => isLive)
  for (const report of reports) {
    const voters = machinesOf(report)
    // A voter goes by the name of any of its processes, so its address counts too. Neither does if a live voter shares it.
    const unreached = live.filter((one) => !voters.some(({ isLive, name }) => isLive && name === one.name))
    const isShared = (host: string): boolean => voters.some((voter) => voter.isLive && voter.host === host)
    const isRunning = ({ name, host }: QuorumVoter): boolean =>
      unreached.some((one) => one.name === name || (one.host === host && !isShared(host)))
    const running = voters.find((voter) => !voter.isLive && isRunning(voter))
    if (running) return `${nameVoter(running)} still runs, although ${report.member} cannot reach it`
  }
  return undefined
}

/** A member that keeps keys follows the voters most closely. One that has only just started knows none. */
function rank({ voters, mayTakeOver, hasQuorum }: QuorumReport): number {
  return 4 * Number(voters.length > 0) + 2 * Number(mayTakeOver) + Number(hasQuorum)
}
