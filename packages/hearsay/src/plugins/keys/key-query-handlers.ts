import { toBase64 } from '../shared/base64.ts'
import { decodeKeyRequest, encodeKeyResponse } from '../../codec/index.ts'
import { parseKey } from '../../transport/keyring.ts'
import type { QueryEngine } from '../serf/query-engine.ts'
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

const EMPTY_RESPONSE = { message: '', keys: [], primaryKey: '' }
/** Serf's exact messages, so that operators can search for them. */
const NO_KEYRING = 'No keyring to modify (encryption not enabled)'
const EMPTY_KEYRING = 'Keyring is empty (encryption not enabled)'
/** Limits error messages, which may contain long paths, to fit in a response. */
const MAX_MESSAGE_LENGTH = 200

/**
 * Registers the handlers for Serf's key management queries.
 * @param keyringManager - `undefined` if encryption is disabled.
 */
export function handleKeyQueries(queries: QueryEngine, keyringManager: KeyringManager | undefined): void {
  queries.handle(KEY_QUERIES.list, () => handleList(keyringManager))
  queries.handle(KEY_QUERIES.install, (payload) => handleEdit(keyringManager, installKey, payload))
  queries.handle(KEY_QUERIES.use, (payload) => handleEdit(keyringManager, useKey, payload))
  queries.handle(KEY_QUERIES.remove, (payload) => handleEdit(keyringManager, removeKey, payload))
}

function handleList(keyringManager: KeyringManager | undefined): Uint8Array {
  if (keyringManager === undefined)
    return encodeKeyResponse({ ...EMPTY_RESPONSE, isSuccess: false, message: EMPTY_KEYRING })
  const all = keyringManager.keyring.keys.map(toBase64)
  const keys = all.slice(0, MAX_KEYS) // a file may contain more keys than fit in a response
  const message = keys.length === all.length ? '' : `only the first ${keys.length} of ${all.length} keys are listed`
  return encodeKeyResponse({ isSuccess: true, message, keys, primaryKey: all[0] ?? '' })
}

/** Responds once the edit has been persisted or has failed. */
async function handleEdit(
  keyringManager: KeyringManager | undefined,
  edit: (key: Uint8Array) => KeyringEdit,
  payload: Uint8Array,
): Promise<Uint8Array> {
  if (keyringManager === undefined)
    return encodeKeyResponse({ ...EMPTY_RESPONSE, isSuccess: false, message: NO_KEYRING })
  try {
    await keyringManager.change(edit(parseKey(decodeKeyRequest(payload))))
    return encodeKeyResponse({ ...EMPTY_RESPONSE, isSuccess: true })
  } catch (error) {
    const message = (error as Error).message.slice(0, MAX_MESSAGE_LENGTH)
    return encodeKeyResponse({ ...EMPTY_RESPONSE, isSuccess: false, message })
  }
}
