import * as v from 'valibot'
import { isOne, NOT_BOTH, payloadFields, type PayloadBody } from './bodies.ts'

/** The largest value that a store may take, 4 MiB, as base64. */
const MAX_VALUE_TEXT = 5_592_408
/** What a body may have that carries such a value. */
export const VALUE_BODY_BYTES: number = MAX_VALUE_TEXT + 16_384

const text = v.pipe(v.string(), v.maxLength(4096))
const store = v.optional(text)

/** Which store is meant; none for the usual one. */
interface OfStore {
  readonly store?: string | undefined
}

/** `GET store`, `DELETE store`. */
export const keyQuery: v.GenericSchema<unknown, OfStore & { key: string }> = v.strictObject({ store, key: text })

/** `GET store/entries`. */
export const entriesQuery: v.GenericSchema<unknown, OfStore & { prefix: string }> = v.strictObject({
  store,
  prefix: v.optional(text, ''),
})

/** `GET store/watch`. */
export const watchQuery: v.GenericSchema<unknown, OfStore & { prefix: string; since?: number | undefined }> =
  v.strictObject({
    store,
    prefix: v.optional(text, ''),
    since: v.optional(v.pipe(v.string(), v.regex(/^\d+$/), v.toNumber(), v.safeInteger())),
  })

/** `PUT store`. */
export const setBody: v.GenericSchema<unknown, OfStore & PayloadBody & { key: string; ttlMs?: number | undefined }> =
  v.pipe(
    v.strictObject({ store, key: text, ttlMs: v.optional(v.number()), ...payloadFields(MAX_VALUE_TEXT) }),
    v.check((body) => isOne(body), NOT_BOTH),
  )

/** `POST store/compare`. */
export const compareBody: v.GenericSchema<unknown, OfStore & { with: string }> = v.strictObject({ store, with: text })
