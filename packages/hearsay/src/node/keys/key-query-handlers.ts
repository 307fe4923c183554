import { decodeKeyRequest, encodeKeyResponse } from '../../codec/index.ts'
import { parseKey } from '../keyring.ts'
import type { Runtime } from '../runtime.ts'
import { type KeyringEdit, installKey, MAX_KEYS, removeKey, useKey } from './keyring-edits.ts'
import type { KeyringManager } from './keyring-manager.ts'

/** The names of Serf's key management queries (Serf wire format, section 13.9). */
export const KEY_QUERIES = {
  list: '_serf_list-keys',
  install: '_serf_install-key',
  use: '_serf_use-key',
  remove: '_serf_remove-key',
} as const

/** A key management operation. */
export type KeyOperation = keyof typeof KEY_QUERIES

/** The node state that the key query handlers need. */
interface KeyQueryContext {
  readonly runtime: Runtime
  readonly options: { readonly keyringManager: KeyringManager | undefined }
}

type KeyQueryHandler = (context: KeyQueryContext, payload: Uint8Array) => Uint8Array | Promise<Uint8Array>

/** Handlers for Serf's key management queries, by query name. */
export const KEY_QUERY_HANDLERS: Readonly<Record<string, KeyQueryHandler>> = {
  [KEY_QUERIES.list]: handleList,
  [KEY_QUERIES.install]: editHandler(installKey),
  [KEY_QUERIES.use]: editHandler(useKey),
  [KEY_QUERIES.remove]: editHandler(removeKey),
}

const EMPTY_RESPONSE = { message: '', keys: [], primaryKey: '' }
/** Serf's exact messages, so that operators can search for them. */
const NO_KEYRING = 'No keyring to modify (encryption not enabled)'
const EMPTY_KEYRING = 'Keyring is empty (encryption not enabled)'

function handleList({ options: { keyringManager } }: KeyQueryContext): Uint8Array {
  if (keyringManager === undefined)
    return encodeKeyResponse({ ...EMPTY_RESPONSE, isSuccess: false, message: EMPTY_KEYRING })
  const all = keyringManager.keyring.keys.map((key) => Buffer.from(key).toString('base64'))
  const keys = all.slice(0, MAX_KEYS) // a file may contain more keys than fit in a response
  const message = keys.length === all.length ? '' : `only the first ${keys.length} of ${all.length} keys are listed`
  return encodeKeyResponse({ isSuccess: true, message, keys, primaryKey: all[0] ?? '' })
}

/** Creates a handler that responds once the edit has been persisted or has failed. */
function editHandler(edit: (key: Uint8Array) => KeyringEdit): KeyQueryHandler {
  return async ({ runtime, options: { keyringManager } }, payload) => {
    if (keyringManager === undefined)
      return encodeKeyResponse({ ...EMPTY_RESPONSE, isSuccess: false, message: NO_KEYRING })
    try {
      await runtime.trackExternal(keyringManager.change(edit(parseKey(decodeKeyRequest(payload)))))
      return encodeKeyResponse({ ...EMPTY_RESPONSE, isSuccess: true })
    } catch (error) {
      const message = (error as Error).message.slice(0, MAX_MESSAGE_LENGTH)
      return encodeKeyResponse({ ...EMPTY_RESPONSE, isSuccess: false, message })
    }
  }
}

/** Limits error messages, which may contain long paths, to fit in a response. */
const MAX_MESSAGE_LENGTH = 200
