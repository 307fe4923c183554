import * as v from 'valibot'
import type { CodecName, QueryOptions } from 'hearsay'
import type { Delivery, OrderName, OverflowPolicy } from 'hearsay/unstable/admin'
import { CHOICES, LIMITS } from 'hearsay/unstable/admin'
import { isBase64 } from '../base64.ts'
import { LOG_LEVELS, type LogLevel } from '../log/log-level.ts'

/** The maximum number of addresses in a join request. */
const MAX_ADDRESSES = 256
const MAX_TEXT = 65_536
/**
 * The maximum length of a payload field. It is enough for the largest event or query, even in base64. The node enforces
 * the exact limit.
 */
const MAX_PAYLOAD_TEXT = 98_304

/**
 * The schema of a tags object. It converts the object to a `Map` for validation, because `v.record` silently drops keys
 * such as `constructor`.
 */
const tagRecord = v.pipe(
  v.custom<object>(
    (input) => typeof input === 'object' && input !== null && !Array.isArray(input),
    'must be an object',
  ),
  v.transform((input) => new Map(Object.entries(input))),
  v.map(v.string(), v.pipe(v.string(), v.maxLength(MAX_TEXT))),
  v.transform((tags) => Object.fromEntries(tags)),
)

/** `POST join`. */
export const joinBody: v.GenericSchema<unknown, { addresses: string[]; replay?: boolean | undefined }> = v.strictObject(
  {
    addresses: v.pipe(v.array(v.pipe(v.string(), v.maxLength(512))), v.minLength(1), v.maxLength(MAX_ADDRESSES)),
    replay: v.optional(v.boolean()),
  },
)

/** A payload as text or as base64. */
export interface PayloadBody {
  readonly payload?: string | undefined
  readonly payloadBase64?: string | undefined
}

type Optional<T> = v.OptionalSchema<v.GenericSchema<T>, undefined>

const PAYLOAD_TYPE_MESSAGE = 'must be a string; encode JSON with JSON.stringify(), or send bytes as payloadBase64'

/** Returns the schemas of the `payload` and `payloadBase64` fields. `maxLength` is in characters. */
export function payloadFields(maxLength: number): { payload: Optional<string>; payloadBase64: Optional<string> } {
  return {
    payload: v.optional(v.pipe(v.string(PAYLOAD_TYPE_MESSAGE), v.maxLength(maxLength))),
    payloadBase64: v.optional(v.pipe(v.string(), v.maxLength(maxLength), v.check(isBase64, 'must be valid base64'))),
  }
}

/** The application's codec, for which the agent converts a value to or from text. */
export const codecField: Optional<CodecName> = v.optional(v.picklist(['bytes', 'text', 'json', 'structured']))

/** The error message for a body that fails {@link hasAtMostOnePayload}. */
export const BOTH_PAYLOADS_MESSAGE = 'set either payload or payloadBase64, not both'

/** Returns false if both payload fields are set. */
export function hasAtMostOnePayload({ payload, payloadBase64 }: PayloadBody): boolean {
  return payload === undefined || payloadBase64 === undefined
}

/** Returns a body's payload, or an empty string if it has none. */
export function decodePayload({ payload, payloadBase64 }: PayloadBody): string | Uint8Array {
  return payloadBase64 === undefined ? (payload ?? '') : new Uint8Array(Buffer.from(payloadBase64, 'base64'))
}

/** `POST event`. */
export const eventBody: v.GenericSchema<unknown, PayloadBody & { name: string; coalesce?: boolean | undefined }> =
  v.pipe(
    v.strictObject({
      name: v.pipe(v.string(), v.minLength(1), v.maxLength(MAX_TEXT)),
      ...payloadFields(MAX_PAYLOAD_TEXT),
      coalesce: v.optional(v.boolean()),
    }),
    v.check((body) => hasAtMostOnePayload(body), BOTH_PAYLOADS_MESSAGE),
  )

/** The maximum number of node names that a query request can target. */
const MAX_FILTERS = 256

/** `POST query`. */
export const queryBody: v.GenericSchema<
  unknown,
  PayloadBody & { name: string } & Pick<QueryOptions, 'nodes' | 'tags' | 'ack' | 'relay' | 'timeoutMs'>
> = v.pipe(
  v.strictObject({
    name: v.pipe(v.string(), v.minLength(1), v.maxLength(MAX_TEXT)),
    ...payloadFields(MAX_PAYLOAD_TEXT),
    nodes: v.exactOptional(v.pipe(v.array(v.pipe(v.string(), v.maxLength(512))), v.maxLength(MAX_FILTERS))),
    tags: v.exactOptional(tagRecord),
    ack: v.exactOptional(v.boolean()),
    relay: v.exactOptional(v.number()),
    timeoutMs: v.exactOptional(v.number()),
  }),
  v.check((body) => hasAtMostOnePayload(body), BOTH_PAYLOADS_MESSAGE),
)

/** `POST respond`. */
export const respondBody: v.GenericSchema<unknown, PayloadBody & { id: string }> = v.pipe(
  v.strictObject({ id: v.pipe(v.string(), v.maxLength(64)), ...payloadFields(MAX_PAYLOAD_TEXT) }),
  v.check((body) => hasAtMostOnePayload(body), BOTH_PAYLOADS_MESSAGE),
)

const topicName = v.pipe(v.string(), v.maxLength(MAX_TEXT))

/** The body size limit of `POST publish`. It allows for the largest message in base64, plus the other fields. */
export const PUBLISH_BODY_BYTES: number = Math.ceil(LIMITS.messageBytes / 3) * 4 + 16_384

/** `POST publish`. */
export const publishBody: v.GenericSchema<
  unknown,
  PayloadBody & { topic: string; delivery: Delivery; codec?: CodecName | undefined }
> = v.pipe(
  v.strictObject({
    topic: topicName,
    codec: codecField,
    delivery: v.optional(v.picklist(CHOICES.delivery), 'repaired'),
    ...payloadFields(PUBLISH_BODY_BYTES),
  }),
  v.check((body) => hasAtMostOnePayload(body), BOTH_PAYLOADS_MESSAGE),
)

/** The maximum timeout of a trace request, in milliseconds. */
const MAX_TRACE_MS = 30_000
/** The maximum number of messages buffered for one HTTP subscriber. */
const MAX_BUFFERED = 100_000

/** The query parameters of `GET subscribe`. Omitted parameters default to the same values as in `node.topic()`. */
export const subscribeQuery: v.GenericSchema<
  unknown,
  { topic: string; order: OrderName; overflow: OverflowPolicy; limit: number }
> = v.strictObject({
  topic: topicName,
  order: v.optional(v.picklist(CHOICES.order), 'sender'),
  overflow: v.optional(v.picklist(CHOICES.overflow), 'drop'),
  limit: v.optional(v.pipe(v.string(), v.toNumber(), v.integer(), v.minValue(1), v.maxValue(MAX_BUFFERED)), '1024'),
})

/** `PUT tags`. */
export const tagsBody: v.GenericSchema<unknown, { tags: Record<string, string> }> = v.strictObject({
  tags: tagRecord,
})

/** `PUT log-level`. */
export const logLevelBody: v.GenericSchema<unknown, { level: LogLevel }> = v.strictObject({
  level: v.picklist(LOG_LEVELS),
})

/** `PATCH tags`. */
export const tagChangesBody: v.GenericSchema<unknown, { set: Record<string, string>; delete: string[] }> =
  v.strictObject({
    set: v.optional(tagRecord, {}),
    delete: v.optional(v.array(v.string()), []),
  })

/** `POST remove`. */
export const removeBody: v.GenericSchema<unknown, { name: string; prune: boolean; force: boolean; wan: boolean }> =
  v.strictObject({
    name: v.string(),
    wan: v.optional(v.boolean(), false),
    prune: v.optional(v.boolean(), false),
    force: v.optional(v.boolean(), false),
  })

/** `GET events`. */
export const eventsQuery: v.GenericSchema<unknown, { types?: string | undefined }> = v.strictObject({
  types: v.optional(v.pipe(v.string(), v.maxLength(1024))),
})

/** `GET rtt`. */
export const rttQuery: v.GenericSchema<unknown, { a: string; b?: string | undefined }> = v.strictObject({
  a: v.pipe(v.string(), v.maxLength(512)),
  b: v.optional(v.pipe(v.string(), v.maxLength(512))),
})

/** `GET trace`. */
export const traceQuery: v.GenericSchema<unknown, { id: string; timeoutMs?: number | undefined }> = v.strictObject({
  id: v.string(),
  timeoutMs: v.optional(v.pipe(v.string(), v.toNumber(), v.minValue(0), v.maxValue(MAX_TRACE_MS))),
})

const memberName = v.pipe(v.string(), v.maxLength(512))
const flag = v.optional(v.picklist(['true', 'false']), 'false')
const ringName = v.pipe(v.string(), v.maxLength(128))

/** `POST quarantine`. */
export const quarantineBody: v.GenericSchema<
  unknown,
  { action: string; name: string; durationMs?: number | undefined; reason?: string | undefined }
> = v.strictObject({
  action: v.picklist(['add', 'release', 'exempt', 'unexempt']),
  name: memberName,
  durationMs: v.optional(v.number()),
  reason: v.optional(v.string()),
})

/** `GET why`. */
export const whyQuery: v.GenericSchema<unknown, { node: string; all: 'true' | 'false' }> = v.strictObject({
  node: memberName,
  all: flag,
})

/** `GET view`. */
export const viewQuery: v.GenericSchema<unknown, { of: string }> = v.strictObject({ of: memberName })

/** `GET ring`. */
export const ringQuery: v.GenericSchema<unknown, { name: string }> = v.strictObject({ name: ringName })

/** `GET ring/owners`. */
export const ownersQuery: v.GenericSchema<unknown, { name: string; key: string; count: string }> = v.strictObject({
  name: ringName,
  key: v.string(),
  count: v.optional(v.pipe(v.string(), v.regex(/^[1-9]\d?$/, 'must be from 1 to 99')), '3'),
})

/** `GET keys`. */
export const keysQuery: v.GenericSchema<unknown, { reveal: 'true' | 'false'; wan: 'true' | 'false' }> = v.strictObject({
  reveal: flag,
  wan: flag,
})

/** The query of `POST keys/…`. */
export const keyChangeQuery: v.GenericSchema<unknown, { wan: 'true' | 'false' }> = v.strictObject({ wan: flag })

/** The schema of an encryption key in base64. A 32-byte key has 44 characters. */
const clusterKey = v.pipe(v.string(), v.maxLength(64))
const authorization = v.exactOptional(v.pipe(v.string(), v.maxLength(4096)))

/** `POST keys/install`, `keys/use` and `keys/remove`. */
export const keyBody: v.GenericSchema<unknown, { key: string; authorization?: string }> = v.strictObject({
  key: clusterKey,
  authorization,
})

/** `POST keys/rotate`. */
export const rotateBody: v.GenericSchema<unknown, { key?: string; authorization?: string }> = v.strictObject({
  key: v.exactOptional(clusterKey),
  authorization,
})

/** `POST revoke`. */
export const revokeBody: v.GenericSchema<unknown, { revocation: string }> = v.strictObject({
  revocation: v.pipe(v.string(), v.maxLength(512)),
})

/** `GET identity`. */
export const identityQuery: v.GenericSchema<unknown, { challenge: string }> = v.strictObject({
  challenge: v.pipe(v.string(), v.regex(/^[\w-]{16,128}$/, 'must be 16 to 128 base64url characters')),
})
