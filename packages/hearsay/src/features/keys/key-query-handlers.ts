import { decodeKeyRequest, encodeKeyResponse } from '../../codec/index.ts'
import { toBase64 } from '../../plugin-api/base64.ts'
import { parseKey } from '../../transport/keyring.ts'
import type { QueryEngine } from '../serf/index.ts'
import { EDITS, MAX_KEYS } from './keyring-edits.ts'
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
/** Serf's error messages, copied exactly so that operators can search for them. */
const NO_KEYRING = 'No keyring to modify (encryption not enabled)'
const EMPTY_KEYRING = 'Keyring is empty (encryption not enabled)'
/** Error messages are cut to this length, so that they fit in a response. */
const MAX_MESSAGE_LENGTH = 200

/**
 * Registers the handlers for Serf's key management queries.
 * @param keyringManager - `undefined` if encryption is disabled.
 */
export function handleKeyQueries(queries: QueryEngine, keyringManager: KeyringManager | undefined): void {
  queries.handle(KEY_QUERIES.list, () => handleList(keyringManager, toBase64))
  for (const operation of ['install', 'use', 'remove'] as const) {
    queries.handle(KEY_QUERIES[operation], (payload) =>
      respondTo(async () => {
        if (keyringManager === undefined) throw new Error(NO_KEYRING)
        await keyringManager.change(EDITS[operation](parseKey(decodeKeyRequest(payload))))
      }),
    )
  }
}

/** Returns the response to a list-keys request. `format` converts each key to text. */
export function handleList(
  keyringManager: KeyringManager | undefined,
  format: (key: Uint8Array) => string,
): Uint8Array {
  if (keyringManager === undefined)
    return encodeKeyResponse({ ...EMPTY_RESPONSE, isSuccess: false, message: EMPTY_KEYRING })
  const all = keyringManager.keyring.keys.map(format)
  const keys = all.slice(0, MAX_KEYS) // a file may contain more keys than fit in a response
  const message = keys.length === all.length ? '' : `only the first ${keys.length} of ${all.length} keys are listed`
  return encodeKeyResponse({ isSuccess: true, message, keys, primaryKey: all[0] ?? '' })
}

/** Runs `edit`, and returns the encoded response: a success, or the error message. */
export async function respondTo(edit: () => Promise<void>): Promise<Uint8Array> {
  try {
    await edit()
    return encodeKeyResponse({ ...EMPTY_RESPONSE, isSuccess: true })
  } catch (error) {
    const message = (error as Error).message.slice(0, MAX_MESSAGE_LENGTH)
    return encodeKeyResponse({ ...EMPTY_RESPONSE, isSuccess: false, message })
  }
}
