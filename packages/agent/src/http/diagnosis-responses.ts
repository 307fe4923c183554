import type { Member, MemberStatus } from 'hearsay'
import type { MemberMatrix, ProbeGraph } from '../diagnosis/cluster-sample.ts'
import type { Disagreement, ViewComparison } from '../diagnosis/compare-views.ts'
import type { QuorumVoter } from 'hearsay/plugins'
import type { RecordSummary } from '../diagnosis/quorum-survey.ts'
import type { MemberHistory } from 'hearsay/unstable/admin'
import type { CheckResult } from '../diagnosis/doctor.ts'
import type { MemberExplanation } from '../diagnosis/why.ts'
import type { Versioned } from './responses.ts'

/** `GET why`. */
export interface WhyResponse extends Versioned, MemberExplanation {}

/** `GET views`. */
export interface ViewsResponse extends Versioned, Pick<ViewComparison, 'failed'> {
  /** The members whose views were compared. */
  readonly compared: readonly string[]
  /** The members that do not support the query. These are Serf agents and older versions of hearsay. */
  readonly unsupported: readonly string[]
  /** Members that did not respond. */
  readonly silent: readonly string[]
  readonly disagreements: readonly Disagreement[]
}

/** `GET view`: one member's membership view. */
export interface ViewResponse extends Versioned {
  readonly of: string
  readonly members: readonly { readonly name: string; readonly status: MemberStatus; readonly incarnation: number }[]
}

/** `GET matrix`. */
export interface MatrixResponse extends Versioned, MemberMatrix {}

/** `GET topology`. */
export interface TopologyResponse extends Versioned, ProbeGraph {}

/** `GET doctor`. */
export interface DoctorResponse extends Versioned {
  readonly checks: readonly CheckResult[]
  /** The machines that vote, oldest first, and the record if it votes. Empty if no member needs a quorum. */
  readonly voters: readonly QuorumVoter[]
  /** The witness record. Null if no member has one. */
  readonly record: RecordSummary | null
}

/** `GET probes`: this node's probe results for each member. */
export interface ProbesResponse extends Versioned {
  readonly members: readonly ProbedMember[]
}

/** This node's latest probe result for a member. */
export interface ProbedMember extends Pick<Member, 'name' | 'status'>, Pick<MemberHistory, 'lastAck'> {
  /** The current phi accrual suspicion level, or null if this node does not monitor the member's heartbeats. */
  readonly phi: number | null
}

/** `GET debug`. */
export interface DebugResponse extends Versioned {
  /** The agent's settings, without keys. */
  readonly settings: Readonly<Record<string, unknown>>
  /** The node's history of every member. */
  readonly histories: readonly MemberHistory[]
  /** The Node.js diagnostic report, without the environment and command line. */
  readonly report: Readonly<Record<string, unknown>>
}
