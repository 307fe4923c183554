import { sha256 } from '../../core/sha256.ts'
import type { PeerId } from '../../core/env.ts'
import { type Field, HASH, list, optional, record, TEXT } from '../../core/fields.ts'
import type { Protocol } from '../../core/protocol.ts'

/** The tags of the cross-validation messages. */
export const CONFIRM_TAGS = { ask: 0, answer: 1 } as const
/** The maximum number of subjects or answers in one message. */
export const MAX_BATCH = 1024

/**
 * A member's answer to a confirmation request. `subject` identifies the message: it is a digest of the topic, publisher
 * and message id.
 */
export interface Answer {
  readonly subject: string
  /** The digest of the payload. Absent if the member has not accepted the message. */
  readonly digest?: string | undefined
}

/** The messages of cross-validation. */
export type ConfirmMessage =
  | { readonly tag: typeof CONFIRM_TAGS.ask; readonly topic: string; readonly subjects: readonly string[] }
  | { readonly tag: typeof CONFIRM_TAGS.answer; readonly answers: readonly Answer[] }

/** The event for an incoming cross-validation message. */
export interface Received {
  readonly type: 'received'
  readonly from: PeerId
  readonly message: ConfirmMessage
}

/** Returns a SHA-256 digest as a string, for use as a key. Each character holds one byte. */
export function digestOf(bytes: Uint8Array): string {
  return toKey(sha256(bytes))
}

/** Converts bytes to a string key. This is several times faster than using spread syntax. */
function toKey(bytes: Uint8Array): string {
  return Reflect.apply(String.fromCharCode, undefined, bytes) as string
}

const DIGEST: Field<string> = {
  write(sink, digest) {
    for (let i = 0; i < digest.length; i++) sink.byte(digest.charCodeAt(i))
  },
  read: (reader, addresses) => toKey(HASH.read(reader, addresses)),
}

/** Asks members which payloads they have accepted. */
export const CONFIRM_PROTOCOL: Protocol<ConfirmMessage, Received> = {
  name: 'cross-validation',
  id: 44,
  excludesVisitors: true,
  version: 1,
  tags: CONFIRM_TAGS,
  codecs: {
    [CONFIRM_TAGS.ask]: record({ topic: TEXT, subjects: list(DIGEST, MAX_BATCH) }),
    [CONFIRM_TAGS.answer]: record({
      answers: list(record<Answer>({ subject: DIGEST, digest: optional(DIGEST) }), MAX_BATCH),
    }),
  },
}
