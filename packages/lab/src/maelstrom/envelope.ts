import * as v from 'valibot'
import type { Json } from './json.ts'

/** The maximum line length in characters, chosen so that a read of 100,000 values fits. */
export const MAX_LINE_LENGTH: number = 16 * 1024 * 1024

const MAX_ID_LENGTH = 256

const identity = v.pipe(v.string(), v.minLength(1), v.maxLength(MAX_ID_LENGTH))
const messageId = v.pipe(v.number(), v.safeInteger(), v.minValue(0))
const envelope = v.object({
  src: v.nullish(identity),
  dest: v.nullish(identity),
  body: v.looseObject({ type: v.string(), msg_id: v.optional(messageId), in_reply_to: v.optional(messageId) }),
})
/** The fields that a message must have so that it can be answered. */
const replyable = v.object({ src: identity, dest: v.nullish(identity), body: v.object({ msg_id: messageId }) })

/** A message body. It has a type, the fields of that type, and an id if the sender expects a reply. */
export interface Body {
  readonly type: string
  readonly msg_id?: number
  readonly in_reply_to?: number
  readonly [field: string]: Json | undefined
}

/** One line of Maelstrom's protocol. `src` and `dest` may be absent before a node knows its name. */
export interface Envelope {
  readonly src: string | undefined
  readonly dest: string | undefined
  readonly body: Body
}

/** A line that is not a valid message. If the sender is known, `replyTo` says where to send the error. */
export interface MalformedLine {
  readonly reason: string
  readonly replyTo?: { readonly src: string; readonly dest: string | undefined; readonly msgId: number }
}

/** Parses a line. Never throws. */
export function readEnvelope(line: string): Envelope | MalformedLine {
  const value = parseJson(line)
  if (value === undefined) return { reason: 'invalid JSON' }
  const read = v.safeParse(envelope, value)
  if (!read.success) return { reason: describeIssue(read.issues[0]), ...replyTo(value) }
  const { src, dest, body } = read.output
  return { src: src ?? undefined, dest: dest ?? undefined, body: body as unknown as Body }
}

/** Serializes a message, without a trailing newline. */
export function writeEnvelope(src: string, dest: string, body: Body): string {
  return JSON.stringify({ src, dest, body })
}

/** Formats a validation issue, such as "body.delta: Expected number but received undefined". */
export function describeIssue(issue: v.BaseIssue<unknown>): string {
  const path = v.getDotPath(issue)
  return path === null ? issue.message : `${path}: ${issue.message}`
}

function parseJson(line: string): Json | undefined {
  try {
    return JSON.parse(line) as Json
  } catch {
    return undefined
  }
}

function replyTo(value: unknown): Pick<MalformedLine, 'replyTo'> {
  const read = v.safeParse(replyable, value)
  if (!read.success) return {}
  const { src, dest, body } = read.output
  return { replyTo: { src, dest: dest ?? undefined, msgId: body.msg_id } }
}
