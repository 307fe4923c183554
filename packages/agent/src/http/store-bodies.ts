import type { RestoreOptions } from 'hearsay'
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

/** How many replicas a write waits for, and for how long. */
interface WriteAck {
  readonly replicas?: number | undefined
  readonly timeoutMs?: number | undefined
}

const numberText = v.optional(v.pipe(v.string(), v.toNumber()))

/** `DELETE store`. */
export const deleteQuery: v.GenericSchema<unknown, StoreSelector & WriteAck & { key: string }> = v.strictObject({
  store,
  key: text,
  replicas: numberText,
  timeoutMs: numberText,
})

/** `GET store/backup`. */
export const backupQuery: v.GenericSchema<unknown, StoreSelector> = v.strictObject({ store })

/** `POST store/restore`. */
export const restoreQuery: v.GenericSchema<
  unknown,
  StoreSelector & Pick<RestoreOptions, 'mode' | 'prefix' | 'fromStore'>
> = v.strictObject({
  store,
  mode: v.optional(v.picklist(['merge', 'overwrite'])),
  prefix: v.optional(text),
  fromStore: store,
})

/** `GET store`. */
export const keyQuery: v.GenericSchema<unknown, StoreSelector & { key: string }> = v.strictObject({ store, key: text })

/** `GET store/entries`, and the quarantine routes. */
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
  StoreSelector & PayloadBody & WriteAck & { key: string; ttlMs?: number | undefined }
> = v.pipe(
  v.strictObject({
    store,
    key: text,
    ttlMs: v.optional(v.number()),
    replicas: v.optional(v.number()),
    timeoutMs: v.optional(v.number()),
    ...payloadFields(MAX_VALUE_TEXT),
  }),
  v.check((body) => hasAtMostOnePayload(body), BOTH_PAYLOADS_MESSAGE),
)

/** `POST store/compare`. */
export const compareBody: v.GenericSchema<unknown, StoreSelector & { with: string }> = v.strictObject({
  store,
  with: text,
})
