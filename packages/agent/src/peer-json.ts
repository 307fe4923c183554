import { decodeUtf8 } from 'hearsay-common'
import * as v from 'valibot'

/** Parses JSON from another member or datacenter. Returns undefined if it is too large, or does not match the schema. */
export function readPeerJson<T>(
  schema: v.GenericSchema<unknown, T>,
  payload: Uint8Array,
  maxBytes = 65_536,
): T | undefined {
  if (payload.length > maxBytes) return undefined
  try {
    return v.parse(schema, JSON.parse(decodeUtf8(payload)), { abortEarly: true })
  } catch {
    return undefined
  }
}
