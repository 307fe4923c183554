import * as v from 'valibot'
import { hasAtMostOnePayload, BOTH_PAYLOADS_MESSAGE, payloadFields, type PayloadBody } from './bodies.ts'

/** The base64 length of the largest value that a store can accept (4 MiB). */
const MAX_VALUE_TEXT = 5_592_408
/** The body limit of a request that carries a store value. */
export const VALUE_BODY_BYTES: number = MAX_VALUE_TEXT + 16_384

const text = v.pipe(v.string(), v.maxLength(4096))
const store = v.optional(text)

/** The `store` parameter. Without it, the default store is used. */
interface StoreSelector {
  readonly store?: string | undefined
}

/** `GET store`, `DELETE store`. */
export const keyQuery: v.GenericSchema<unknown, StoreSelector & { key: string }> = v.strictObject({ store, key: text })

/** `GET store/entries`. */
export const entriesQuery: v.GenericSchema<unknown, StoreSelector & { prefix: string }> = v.strictObject({
  store,
  prefix: v.optional(text, ''),
})

/** `GET store/watch`. */
export const watchQuery: v.GenericSchema<unknown, StoreSelector & { prefix: string; since?: number | undefined }> =
  v.strictObject({
    store,
    prefix: v.optional(text, ''),
    since: v.optional(
      v.pipe(v.string(), v.regex(/^\d+$/, 'must be a store version, such as 0'), v.toNumber(), v.safeInteger()),
    ),
  })

/** `PUT store`. */
export const setBody: v.GenericSchema<
  unknown,
  StoreSelector & PayloadBody & { key: string; ttlMs?: number | undefined }
> = v.pipe(
  v.strictObject({ store, key: text, ttlMs: v.optional(v.number()), ...payloadFields(MAX_VALUE_TEXT) }),
  v.check((body) => hasAtMostOnePayload(body), BOTH_PAYLOADS_MESSAGE),
)

/** `POST store/compare`. */
export const compareBody: v.GenericSchema<unknown, StoreSelector & { with: string }> = v.strictObject({
  store,
  with: text,
})
