import type { Member, MemberStatus } from '../../../hearsay/src/node/api.ts'
import type { MemberHistory } from '../../../hearsay/src/node/diagnosis/chronicle-api.ts'
import type { Disagreement, ViewComparison } from '../diagnosis/compare-views.ts'
import type { Diagnosed } from '../diagnosis/doctor.ts'
import type { Why } from '../diagnosis/why.ts'
import type { Versioned } from './shapes.ts'

/** `GET why`. */
export interface WhyAnswer extends Versioned, Why {}

/** `GET views`. */
export interface ViewsAnswer extends Versioned, Pick<ViewComparison, 'failed'> {
  /** Whose views were compared. */
  readonly compared: readonly string[]
  /** They do not know the question: Serf's agents, and older nodes. */
  readonly strangers: readonly string[]
  readonly silent: readonly string[]
  readonly disagreements: readonly Disagreement[]
}

/** `GET view`: what one member believes. */
export interface ViewAnswer extends Versioned {
  readonly of: string
  readonly members: readonly { readonly name: string; readonly status: MemberStatus; readonly incarnation: number }[]
}

/** `GET doctor`. */
export interface DoctorAnswer extends Versioned {
  readonly checks: readonly Diagnosed[]
}

/** `GET probes`: how each member answers this node. */
export interface ProbesAnswer extends Versioned {
  readonly members: readonly ProbedMember[]
}

/** How a member answers this node. */
export interface ProbedMember extends Pick<Member, 'name' | 'status'>, Pick<MemberHistory, 'answered'> {
  /** How suspicious its silence is now; null if this node does not listen to its heartbeats. */
  readonly phi: number | null
}

/** `GET debug`. */
export interface DebugAnswer extends Versioned {
  /** The agent's settings, without keys. */
  readonly settings: Readonly<Record<string, unknown>>
  /** What the node remembers of every member. */
  readonly histories: readonly MemberHistory[]
  /** Node's diagnostic report, without environment and command line. */
  readonly report: Readonly<Record<string, unknown>>
}
