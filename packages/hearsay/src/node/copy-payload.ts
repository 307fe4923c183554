import { encodeUtf8 } from '../base/utf8.ts'

/** Returns a private copy of a payload as bytes. Avoids `slice()`, which does not copy a Buffer. */
export function copyPayload(payload: string | Uint8Array): Uint8Array {
  return typeof payload === 'string' ? encodeUtf8(payload) : new Uint8Array(payload)
}
