import type { CodecName, RestoreOptions } from 'hearsay'
import type { KeySelection } from 'hearsay/unstable/admin'
import * as v from 'valibot'
import { codecField, hasAtMostOnePayload, BOTH_PAYLOADS_MESSAGE, payloadFields, type PayloadBody } from './bodies.ts'

/** The base64 length of the largest value that a store can accept (4 MiB). */
const MAX_VALUE_TEXT = 5_592_408
/** The maximum body size of a request that carries a store value. */
export const VALUE_BODY_BYTES: number = MAX_VALUE_TEXT + 16_384

const text = v.pipe(v.string(), v.maxLength(4096))
const store = v.optional(text)

/** The `store` parameter. Without it, the default store is used. */
interface StoreSelector {
  readonly store?: string | undefined
}

/** The number of replicas that must acknowledge a write, and the timeout for their acknowledgments. */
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

const flagText = v.optional(
  v.pipe(
    v.picklist(['true', 'false']),
    v.transform((flag) => flag === 'true'),
  ),
)
/** A query parameter that may be repeated. */
const repeatedText = v.optional(
  v.pipe(
    v.unknown(),
    v.transform((values) => [values].flat()),
    v.array(text),
  ),
)

/** The repeatable `key` parameter, which selects exact keys. */
interface KeyParameters {
  readonly key?: string[] | undefined
}

/** `GET store/backup`. */
export const backupQuery: v.GenericSchema<unknown, StoreSelector & { force?: boolean | undefined }> = v.strictObject({
  store,
  force: flagText,
})

const restoreFields = {
  mode: v.optional(v.picklist(['merge', 'overwrite'])),
  prefix: v.optional(text),
  key: repeatedText,
  dryRun: flagText,
}
type RestoreParameters = KeyParameters & Pick<RestoreOptions, 'mode' | 'prefix' | 'dryRun'>

/** `POST store/restore`. */
export const restoreQuery: v.GenericSchema<
  unknown,
  StoreSelector & RestoreParameters & Pick<RestoreOptions, 'fromStore'>
> = v.strictObject({ store, ...restoreFields, fromStore: store })

/** `GET map/backup`. */
export const mapBackupQuery: v.GenericSchema<unknown, { name: string; force?: boolean | undefined }> = v.strictObject({
  name: text,
  force: flagText,
})

/** `POST map/restore`. */
export const mapRestoreQuery: v.GenericSchema<
  unknown,
  RestoreParameters & { name: string; fromMap?: string | undefined; force?: boolean | undefined }
> = v.strictObject({ name: text, ...restoreFields, fromMap: v.optional(text), force: flagText })

/** `POST store/accept-data-loss`. */
export const dataLossBody: v.GenericSchema<unknown, StoreSelector> = v.strictObject({ store })

/** `GET store/quarantine`. */
export const quarantineQuery: v.GenericSchema<unknown, StoreSelector & KeyParameters & Pick<KeySelection, 'prefix'>> =
  v.strictObject({ store, prefix: v.optional(text), key: repeatedText })

/** `POST store/quarantine/restore` and `POST store/quarantine/discard`. */
export const quarantineBody: v.GenericSchema<unknown, StoreSelector & KeySelection> = v.strictObject({
  store,
  prefix: v.optional(text),
  keys: v.optional(v.array(text)),
})

/** `GET store`. */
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
  StoreSelector & PayloadBody & WriteAck & { key: string; ttlMs?: number | undefined; codec?: CodecName | undefined }
> = v.pipe(
  v.strictObject({
    store,
    key: text,
    codec: codecField,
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
