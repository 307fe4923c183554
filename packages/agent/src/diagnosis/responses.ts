import type { MemberStatus } from 'hearsay'
import type { HistoryEntry, MemberHistory } from 'hearsay/unstable/admin'
import * as v from 'valibot'
import { readPeerJson } from '../peer-json.ts'

/** A member's response to a survey. Later versions may add fields. */
export interface SurveyResponse {
  /** A digest of the member's membership view. */
  readonly view: string
  /** The member's hearsay version, or null if unknown. */
  readonly version: string | null
  /** The time on the member's clock, in milliseconds since the Unix epoch. */
  readonly at: number
  readonly upMs: number
  readonly health: number
  readonly lagMs: number
  /** Key fingerprints, primary key first. Empty without encryption. */
  readonly keys: readonly string[]
  /** The quorum status, or null if partition detection is disabled. */
  readonly quorumStatus: string | null
  /** The members that the responding node reaches only through relays. The list may be truncated. */
  readonly relayed?: readonly string[] | undefined
}

/** A member's entry in another member's view. */
export interface ViewEntry {
  readonly status: MemberStatus
  readonly incarnation: number
}

/** One page of a member's view, sorted by name. */
export interface ViewPage {
  readonly members: readonly (readonly [name: string, status: MemberStatus, incarnation: number])[]
  /** Whether another page follows. */
  readonly more: boolean
}

/** One member's view of another member. `status` is null if the responder does not know that member. */
export interface OpinionResponse {
  readonly status: MemberStatus | null
  readonly incarnation: number
  /** The latest entries of the member history. */
  readonly entries: readonly HistoryEntry[]
}

/**
 * One member's view of other members. `members` is in the same order as in the request. Times come from the reporting
 * member's clock.
 */
export interface ReportResponse {
  readonly at: number
  readonly members: readonly (Pick<OpinionResponse, 'status'> &
    Pick<MemberHistory, 'lastAck'> & { readonly via?: readonly string[] | undefined })[]
  /** The reporting member's latest probes that got a direct ack, newest first. */
  readonly probes: readonly { readonly name: string; readonly at: number; readonly rttMs: number }[]
}

const name = v.pipe(v.string(), v.maxLength(512))
const word = v.pipe(v.string(), v.maxLength(64))
const number = v.pipe(v.number(), v.finite())
const status = v.picklist(['alive', 'suspect', 'leaving', 'left', 'failed'])

const survey: v.GenericSchema<unknown, SurveyResponse> = v.object({
  view: v.pipe(v.string(), v.regex(/^[\w+/]{171}=$/)),
  version: v.nullable(word),
  at: number,
  upMs: number,
  health: number,
  lagMs: number,
  keys: v.pipe(v.array(word), v.maxLength(16)),
  quorumStatus: v.nullable(word),
  relayed: v.optional(v.array(name)),
})

const view: v.GenericSchema<unknown, ViewPage> = v.object({
  members: v.array(v.tuple([name, status, number])),
  more: v.boolean(),
})

const at = number
const incarnation = number
const refused = v.boolean()
const historyEntry: v.GenericSchema<unknown, HistoryEntry> = v.variant('type', [
  v.object({ at, type: v.picklist(['join', 'leave', 'refute', 'reap']), incarnation }),
  v.object({
    at,
    type: v.literal('probe'),
    times: number,
    afterMs: number,
    helpers: number,
    nacks: number,
    stream: v.picklist(['untried', 'silent', 'refused']),
  }),
  v.object({ at, type: v.literal('silence'), phi: number, threshold: number }),
  v.object({ at, type: v.picklist(['suspect', 'second']), by: name, refused }),
  v.object({ at, type: v.literal('fail'), by: v.nullable(name), incarnation }),
  v.object({ at, type: v.literal('transport'), transport: v.picklist(['datagram', 'stream']), isUp: v.boolean() }),
  v.object({ at, type: v.literal('quarantine'), reason: v.pipe(v.string(), v.maxLength(1024)) }),
  v.object({ at, type: v.literal('release') }),
  v.object({ at, type: v.literal('conflict'), claimant: name }),
  v.object({ at, type: v.literal('accused'), by: name }),
])

const opinion: v.GenericSchema<unknown, OpinionResponse> = v.object({
  status: v.nullable(status),
  incarnation,
  entries: v.array(historyEntry),
})

const ack = { at, rttMs: v.pipe(number, v.minValue(0)) }
const report: v.GenericSchema<unknown, ReportResponse> = v.object({
  at,
  members: v.array(
    v.object({ status: v.nullable(status), lastAck: v.nullable(v.object(ack)), via: v.optional(v.array(name)) }),
  ),
  probes: v.pipe(v.array(v.object({ name, ...ack })), v.maxLength(16)),
})

/** Parses a report. Returns undefined for any other payload. */
export function readReport(payload: Uint8Array): ReportResponse | undefined {
  return readPeerJson(report, payload)
}

/** Parses a survey response. Returns undefined for any other payload, such as the output of a Serf event handler. */
export function readSurvey(payload: Uint8Array): SurveyResponse | undefined {
  return readPeerJson(survey, payload)
}

/** Parses one page of a member's view of the cluster. Returns undefined for any other payload. */
export function readView(payload: Uint8Array): ViewPage | undefined {
  return readPeerJson(view, payload)
}

/** Parses a member report. Returns undefined for any other payload. */
export function readOpinion(payload: Uint8Array): OpinionResponse | undefined {
  return readPeerJson(opinion, payload)
}
