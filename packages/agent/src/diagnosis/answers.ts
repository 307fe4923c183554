import * as v from 'valibot'
import { decodeUtf8 } from '../../../hearsay/src/base/utf8.ts'
import type { MemberStatus } from '../../../hearsay/src/node/api.ts'
import type { MemberFact } from '../../../hearsay/src/node/diagnosis/chronicle-api.ts'

/** A member's answer to how it stands; more may be in it, from later versions. */
export interface SurveyAnswer {
  /** Digest of what it believes of the members. */
  readonly view: string
  /** Of hearsay; null where it does not know. */
  readonly version: string | null
  /** By its clock, ms since 1970. */
  readonly at: number
  readonly upMs: number
  readonly health: number
  readonly lagMs: number
  /** Fingerprints of its keys, the one that encrypts first; none without encryption. */
  readonly keys: readonly string[]
  /** Null if it does not watch for partitions. */
  readonly standing: string | null
}

/** What a member believes of another one. */
export interface Belief {
  readonly status: MemberStatus
  readonly incarnation: number
}

/** Some of the members that a member knows, by name. */
export interface ViewPart {
  readonly members: readonly (readonly [name: string, status: MemberStatus, incarnation: number])[]
  /** Whether others come after them. */
  readonly more: boolean
}

/** What a member knows of another one; null if it does not know it. */
export interface OpinionAnswer {
  readonly status: MemberStatus | null
  readonly incarnation: number
  /** The last that it remembers of it. */
  readonly facts: readonly MemberFact[]
}

/** No answer is longer than a datagram. */
const MAX_BYTES = 65_536
const name = v.pipe(v.string(), v.maxLength(512))
const word = v.pipe(v.string(), v.maxLength(64))
const number = v.pipe(v.number(), v.finite())
const status = v.picklist(['alive', 'suspect', 'leaving', 'left', 'failed'])

const survey: v.GenericSchema<unknown, SurveyAnswer> = v.object({
  view: v.pipe(v.string(), v.regex(/^[\w+/]{171}=$/)),
  version: v.nullable(word),
  at: number,
  upMs: number,
  health: number,
  lagMs: number,
  keys: v.pipe(v.array(word), v.maxLength(16)),
  standing: v.nullable(word),
})

const view: v.GenericSchema<unknown, ViewPart> = v.object({
  members: v.array(v.tuple([name, status, number])),
  more: v.boolean(),
})

const at = number
const incarnation = number
const refused = v.boolean()
const fact: v.GenericSchema<unknown, MemberFact> = v.variant('type', [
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
  v.object({ at, type: v.literal('plane'), plane: v.picklist(['datagram', 'stream']), isUp: v.boolean() }),
  v.object({ at, type: v.literal('conflict'), claimant: name }),
  v.object({ at, type: v.literal('accused'), by: name }),
])

const opinion: v.GenericSchema<unknown, OpinionAnswer> = v.object({
  status: v.nullable(status),
  incarnation,
  facts: v.array(fact),
})

/** How a member stands; undefined for what is no such answer, as a program behind a Serf agent may give. */
export function readSurvey(payload: Uint8Array): SurveyAnswer | undefined {
  return read(survey, payload)
}

/** A part of what a member believes; undefined for what is none. */
export function readView(payload: Uint8Array): ViewPart | undefined {
  return read(view, payload)
}

/** What a member knows of another one; undefined for what is no such answer. */
export function readOpinion(payload: Uint8Array): OpinionAnswer | undefined {
  return read(opinion, payload)
}

function read<T>(schema: v.GenericSchema<unknown, T>, payload: Uint8Array): T | undefined {
  if (payload.length > MAX_BYTES) return undefined
  let value: unknown
  try {
    value = JSON.parse(decodeUtf8(payload))
  } catch {
    return undefined
  }
  const result = v.safeParse(schema, value)
  return result.success ? result.output : undefined
}
