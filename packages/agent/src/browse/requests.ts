import type { CodecName } from 'hearsay'
import * as v from 'valibot'
import { codecField } from '../http/bodies.ts'

/** Selects a page of keys. */
export interface PageQuery {
  readonly prefix: string
  readonly after?: string | undefined
}

/** `GET store/value`. */
export interface StoreValueQuery {
  readonly store: string
  readonly key: string
  readonly codec?: CodecName | undefined
}

/** `PUT kv`. */
export interface KvSetBody {
  readonly key: string
  readonly payload: string
  readonly flags: string
  readonly cas?: number | undefined
}

const text = v.pipe(v.string(), v.maxLength(4096))
const name = v.pipe(text, v.minLength(1))
const page = { prefix: v.optional(text, ''), after: v.optional(text) }
const index = v.pipe(v.number(), v.safeInteger(), v.minValue(0))

/** `GET services`. */
export const servicesQuery: v.GenericSchema<unknown, { node?: string | undefined }> = v.strictObject({
  node: v.optional(v.string()),
})

/** `GET service`. */
export const serviceQuery: v.GenericSchema<unknown, { name: string; node?: string | undefined }> = v.strictObject({
  name,
  node: v.optional(name),
})

/** `GET topics` and `GET cluster-stores`. */
export const surveyQuery: v.GenericSchema<unknown, { name?: string | undefined }> = v.strictObject({
  name: v.optional(v.pipe(name, v.maxLength(128))),
})

/** `GET tail`. */
export const tailQuery: v.GenericSchema<unknown, { topic: string }> = v.strictObject({ topic: name })

/** `GET store/keys`. */
export const storeKeysQuery: v.GenericSchema<unknown, PageQuery & { store: string; quarantined: 'true' | 'false' }> =
  v.strictObject({ store: name, ...page, quarantined: v.optional(v.picklist(['true', 'false']), 'false') })

/** `GET store/value`. */
export const storeValueQuery: v.GenericSchema<unknown, StoreValueQuery> = v.strictObject({
  store: name,
  key: name,
  codec: codecField,
})

/** `GET kv/keys`. */
export const pageQuery: v.GenericSchema<unknown, PageQuery> = v.strictObject(page)

/** `GET kv`. */
export const kvKeyQuery: v.GenericSchema<unknown, { key: string }> = v.strictObject({ key: name })

/** `PUT kv`. */
export const kvSetBody: v.GenericSchema<unknown, KvSetBody> = v.strictObject({
  key: name,
  payload: v.string(),
  flags: v.optional(v.pipe(v.string(), v.regex(/^\d{1,20}$/, 'must be a whole number')), '0'),
  cas: v.optional(index),
})

/** `DELETE kv`. */
export const kvDeleteQuery: v.GenericSchema<unknown, { key: string; cas?: number | undefined }> = v.strictObject({
  key: name,
  cas: v.optional(v.pipe(v.string(), v.regex(/^\d+$/, 'must be a modify index'), v.toNumber(), v.safeInteger())),
})

/** `DELETE kv/session`. */
export const sessionQuery: v.GenericSchema<unknown, { id: string }> = v.strictObject({
  id: v.pipe(v.string(), v.regex(/^[\da-f-]{36}$/, 'must be a session id')),
})
