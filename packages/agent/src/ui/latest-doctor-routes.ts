import type { FastifyInstance } from 'fastify'
import { errorMessage } from 'hearsay-common'
import type { QuorumVoter } from 'hearsay/plugins'
import { type CheckResult, report } from '../diagnosis/doctor.ts'
import { gatherFindings } from '../diagnosis/findings.ts'
import type { RecordSummary } from '../diagnosis/quorum-survey.ts'
import { SCHEMA, type Versioned } from '../http/responses.ts'
import type { AgentNode } from '../options.ts'

/** `GET doctor/latest` and `POST doctor/latest`. */
export interface LatestDoctorResponse extends Versioned {
  /** Empty until the first run has finished. */
  readonly checks: readonly CheckResult[]
  /** The machines that vote, oldest first, and the record if it votes. Empty if no member needs a quorum. */
  readonly voters: readonly QuorumVoter[]
  /** The witness record. Null if no member has one. */
  readonly record: RecordSummary | null
  /** The time since these checks finished, in milliseconds. */
  readonly ageMs: number
  /** True if a member's status or a network partition has changed since these checks started. */
  readonly isOutdated: boolean
  readonly isRunning: boolean
}

type Report = Pick<LatestDoctorResponse, 'checks' | 'voters' | 'record'>

const MAX_AGE_MS = 60_000
/**
 * How long to cache a `doctor` result that reports a problem. The time is short, because many problems are temporary.
 */
const MAX_AGE_OF_PROBLEM_MS = 15_000
const MAX_AGE_AFTER_CHANGE_MS = 5000
/** Above this many members, `doctor` results are cached longer, because each run queries every member. */
const SMALL_CLUSTER = 50

/**
 * Adds the routes that return the latest `doctor` result, which all clients share. The routes respond immediately, and
 * `doctor` runs in the background.
 */
export function addLatestDoctorRoutes(http: FastifyInstance, node: AgentNode): void {
  let last: (Report & { readonly at: number; readonly state: string }) | undefined
  let isRunning = false
  const respond = (isForced: boolean): LatestDoctorResponse => {
    const members = node.members()
    const state = JSON.stringify([members.map(({ status }) => status), node.partition?.view])
    const isOutdated = last !== undefined && state !== last.state
    const hasProblem = last?.checks.some(({ verdict }) => verdict === 'warning' || verdict === 'failed') === true
    const ageMs = last === undefined ? 0 : Math.round(performance.now() - last.at)
    const maxAgeMs = isOutdated ? MAX_AGE_AFTER_CHANGE_MS : hasProblem ? MAX_AGE_OF_PROBLEM_MS : MAX_AGE_MS
    const isDue = isForced || last === undefined || ageMs > maxAgeMs * Math.max(1, members.length / SMALL_CLUSTER)
    if (isDue && !isRunning) void run(state)
    const { checks = [], voters = [], record = null } = last ?? {}
    return { schema: SCHEMA, checks, voters, record, ageMs, isOutdated, isRunning }
  }
  const run = async (state: string): Promise<void> => {
    isRunning = true
    const result = await gatherFindings(node).then(report).catch(describeFailure)
    last = { ...result, at: performance.now(), state }
    isRunning = false
  }
  http.get('/v1/hearsay/doctor/latest', () => respond(false))
  http.post('/v1/hearsay/doctor/latest', () => respond(true))
}

function describeFailure(error: unknown): Report {
  const advice = 'Run the checks again'
  return {
    checks: [{ check: 'doctor', verdict: 'failed', message: errorMessage(error), advice }],
    voters: [],
    record: null,
  }
}
