import * as v from 'valibot'
import { BOTH_PAYLOADS_MESSAGE, hasAtMostOnePayload, type PayloadBody, payloadFields } from './bodies.ts'

/** The base64 length of 4 MiB. A value has at most 1 MiB when encoded, but its JSON can be longer. */
const MAX_VALUE_TEXT = 5_592_408
/** The maximum body size of `PUT map`. */
export const MAP_BODY_BYTES: number = MAX_VALUE_TEXT + 16_384

const name = v.pipe(v.string(), v.minLength(1), v.maxLength(256))
const key = v.pipe(v.string(), v.maxLength(4096))
const prefix = v.optional(key, '')

/** `GET map` and `DELETE map`. */
export const mapKeyQuery: v.GenericSchema<unknown, { name: string; key: string }> = v.strictObject({ name, key })

/** `GET map/entries`. */
export const mapEntriesQuery: v.GenericSchema<unknown, { name: string; prefix: string }> = v.strictObject({
  name,
  prefix,
})

/** `GET map/imported`. */
export const mapImportedQuery: v.GenericSchema<unknown, { name: string }> = v.strictObject({ name })

/** `GET map/keys`. */
export const mapKeysQuery: v.GenericSchema<
  unknown,
  { name: string; prefix: string; after?: string | undefined; sort: 'key' | 'size'; limit: number }
> = v.strictObject({
  name,
  prefix,
  after: v.optional(key),
  sort: v.optional(v.picklist(['key', 'size']), 'key'),
  limit: v.optional(v.pipe(v.string(), v.toNumber(), v.integer(), v.minValue(1), v.maxValue(1000)), '50'),
})

/** `PUT map`. */
export const mapSetBody: v.GenericSchema<
  unknown,
  PayloadBody & {
    name: string
    key: string
    ttlMs?: number | undefined
    if?: 'absent' | 'present' | number | undefined
  }
> = v.pipe(
  v.strictObject({
    name,
    key,
    ttlMs: v.optional(v.number()),
    if: v.optional(v.union([v.picklist(['absent', 'present']), v.number()])),
    ...payloadFields(MAX_VALUE_TEXT),
  }),
  v.check((body) => hasAtMostOnePayload(body), BOTH_PAYLOADS_MESSAGE),
)
