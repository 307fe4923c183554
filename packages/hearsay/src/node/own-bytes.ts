import { encodeUtf8 } from '../base/utf8.ts'

/** A payload in bytes that its sender cannot write to any more. `slice` would not do: a Buffer's does not copy. */
export function ownBytes(payload: string | Uint8Array): Uint8Array {
  return typeof payload === 'string' ? encodeUtf8(payload) : new Uint8Array(payload)
}
