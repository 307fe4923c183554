import { HearsayError, toHex } from 'hearsay-common'
import { fileError, type FileSystem } from 'hearsay-common/io'
import { sha256 } from '../../core/sha256.ts'
import { toBase64 } from '../../plugin-api/base64.ts'
import { type FileWriter, readJson, writeSecretJson } from '../../plugin-api/json-file.ts'
import { hasKey, parseKey } from '../../transport/keyring.ts'
import type { RetiringKeys } from './key-api.ts'

/**
 * The size limit of a keyring file, enough for a thousand keys. The limit avoids loading a huge file if the path is
 * wrong.
 */
const LIMIT = { maxBytes: 65_536, code: 'ERR_BAD_KEY', kind: 'a keyring' } as const
const MISSING = Symbol('missing')

/** The state of an unfinished rotation, as it is saved and handed over. */
export interface Retiring extends RetiringKeys {
  /** In strict mode, the keys of the awaited members, by name. They show after a restart whether a member is revoked. */
  readonly publicKeys?: Readonly<Record<string, string>>
  /** The instance id of the member that finishes the rotation, if it is another one. This node then only stands by. */
  readonly owner?: string | undefined
}

/**
 * Reads a keyring file in the format of Serf's `-keyring-file`: a JSON array of base64 keys, primary key first.
 * @returns `undefined` if the file does not exist.
 * @throws {HearsayError} `ERR_BAD_KEY` if the contents are invalid; `ERR_FILE` if the file cannot be read.
 */
export function readKeyringFile(files: FileSystem, path: string): readonly Uint8Array[] | undefined {
  const list = readJson(files, path, MISSING, LIMIT)
  if (list === MISSING) return undefined
  const keys = checkList(list, path).map((key, i) => parseKeyAt(key, `${path}, key ${i + 1}`))
  return keys.filter((key, i) => !hasKey(keys.slice(0, i), key))
}

/**
 * Writes a keyring file atomically.
 * @throws {HearsayError} `ERR_DISK_FULL`, `ERR_NO_SUCH_FILE` or `ERR_FILE`.
 */
export function writeKeyringFile(writer: FileWriter, path: string, keys: readonly Uint8Array[]): Promise<void> {
  return writeSecretJson(writer, path, keys.map(toBase64))
}

/**
 * Reads the list of old keys that are waiting to be removed. Returns `undefined` if there is no list.
 * @throws {HearsayError} `ERR_FILE`.
 */
export function readRetiring(files: FileSystem, keyringPath: string): Retiring | undefined {
  const path = `${keyringPath}.retiring`
  const value = readJson(files, path, MISSING)
  if (value === MISSING) return undefined
  if (isRetiring(value)) return value
  const advice = 'delete it, and remove old keys with "hearsay keys remove"'
  throw new HearsayError('ERR_FILE', `${path} is not a valid list of retiring keys: ${advice}`)
}

/**
 * Writes the list of old keys that await removal. Deletes the file if `state` is `undefined`.
 * @throws {HearsayError} `ERR_DISK_FULL`, `ERR_NO_SUCH_FILE` or `ERR_FILE`.
 */
export async function writeRetiring(
  writer: FileWriter,
  keyringPath: string,
  state: Retiring | undefined,
): Promise<void> {
  const path = `${keyringPath}.retiring`
  if (state !== undefined) return writeSecretJson(writer, path, state)
  await writer.files.remove(path).catch((error: unknown) => {
    throw fileError(error, path)
  })
}

/** The history of a node's keys, stored next to the keyring file. Keys are identified by {@link hashKey}. */
export interface KeyHistory {
  /** The hashes of retired keys, oldest first. A key is retired when it is removed or stops being the primary key. */
  readonly retired: readonly string[]
  /** The key that was installed last. */
  readonly installed?: string | undefined
  /** In a data directory, the id of the keys that were configured last. Default: the id in the file's name. */
  readonly configured?: string | undefined
  /** The saved value of `NodeKeys.usage`. `key` is the fingerprint of the key that was measured. */
  readonly usage?: { readonly key: string; readonly ratio: number }
}

/** Returns the SHA-256 hash of a key. The key's fingerprint is a prefix of this hash. */
export function hashKey(key: Uint8Array): string {
  return toHex(sha256(key))
}

/** Reads a keyring's history. Returns an empty history if the file is missing. @throws {HearsayError} `ERR_FILE`. */
export function readKeyHistory(files: FileSystem, keyringPath: string): KeyHistory {
  const path = `${keyringPath}.history`
  const history = readJson(files, path, { retired: [] }) as KeyHistory | null | undefined
  if (Array.isArray(history?.retired) && Number.isFinite(history.usage?.ratio ?? 0)) return history
  throw new HearsayError('ERR_FILE', `${path} is not a valid history of keys: delete it, and check the configured key`)
}

/** Returns whether parsed JSON has the shape of {@link Retiring}. */
export function isRetiring(value: unknown): value is Retiring {
  if (typeof value !== 'object' || value === null) return false
  const { keys, awaited, authorization = '', publicKeys = {}, owner = '' } = value as Partial<Retiring>
  if (typeof owner !== 'string') return false
  if (typeof authorization !== 'string' || typeof publicKeys !== 'object' || publicKeys === null) return false
  if (!Object.values(publicKeys).every((key) => typeof key === 'string')) return false
  const isListed = Array.isArray(keys) && keys.every((key) => typeof key === 'string')
  const isMap = typeof awaited === 'object' && awaited !== null
  return isListed && isMap && Object.values(awaited).every((until) => typeof until === 'number')
}

function checkList(list: unknown, path: string): readonly string[] {
  if (Array.isArray(list) && list.length > 0 && list.every((key) => typeof key === 'string')) return list
  const advice = 'fix it, or copy the keyring of another member'
  throw new HearsayError(
    'ERR_BAD_KEY',
    `${path} is not a JSON array of base64 keys, such as ["…"], in UTF-8: ${advice}`,
  )
}

function parseKeyAt(key: string, location: string): Uint8Array {
  try {
    return parseKey(key)
  } catch (error) {
    throw new HearsayError('ERR_BAD_KEY', `${location}: ${(error as Error).message}`)
  }
}
