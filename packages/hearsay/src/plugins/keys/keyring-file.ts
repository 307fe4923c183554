import { toBase64 } from '../shared/base64.ts'
import { HearsayError } from '../../base/errors.ts'
import { hasKey, parseKey } from '../../transport/keyring.ts'
import { assertRegularFile, fileError } from '../../host/file-error.ts'
import { decodeUtf8, encodeUtf8 } from '../../base/utf8.ts'
import type { FileSystem } from '../../host/file-system.ts'
import type { RetiringKeys } from './key-api.ts'

/** A node that writes a keyring file. Replicas on one host may share the file, so each has its own temporary file. */
export interface FileWriter {
  readonly files: FileSystem
  readonly port: number
}

/** Enough for a thousand keys, while a wrong path cannot exhaust memory. */
const MAX_BYTES = 65_536
/** Enough for the names of 100,000 awaited members. */
const MAX_RETIRING_BYTES = 16 << 20

/**
 * Reads a keyring file in the format of Serf's `-keyring-file`: a JSON array of base64 keys, primary key first.
 * @returns `undefined` if the file does not exist.
 * @throws {HearsayError} `ERR_BAD_KEY` if the contents are invalid; `ERR_FILE` if the file cannot be read.
 */
export function readKeyringFile(files: FileSystem, path: string): readonly Uint8Array[] | undefined {
  const text = readText(files, path, MAX_BYTES)
  if (text === undefined) return undefined
  const keys = parseList(text, path).map((key, i) => parseKeyAt(key, `${path}, key ${i + 1}`))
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
 * Reads the deprecation state, or returns `undefined` if there is none. It is kept next to the keyring file, and
 * contains only fingerprints.
 * @throws {HearsayError} `ERR_FILE`.
 */
export function readRetiring(files: FileSystem, keyringPath: string): RetiringKeys | undefined {
  const path = `${keyringPath}.retiring`
  const text = readText(files, path, MAX_RETIRING_BYTES)
  if (text === undefined) return undefined
  const value = tryParseJson(text)
  if (isRetiring(value)) return value
  const advice = 'delete it, and remove old keys with "hearsay keys remove"'
  throw new HearsayError('ERR_FILE', `${path} is not a valid list of retiring keys: ${advice}`)
}

/**
 * Writes the deprecation state, or deletes its file if `state` is `undefined`.
 * @throws {HearsayError} `ERR_DISK_FULL`, `ERR_NO_SUCH_FILE` or `ERR_FILE`.
 */
export async function writeRetiring(
  writer: FileWriter,
  keyringPath: string,
  state: RetiringKeys | undefined,
): Promise<void> {
  const path = `${keyringPath}.retiring`
  if (state !== undefined) return writeSecretJson(writer, path, state)
  await writer.files.remove(path).catch((error: unknown) => {
    throw fileError(error, path)
  })
}

/** Atomically writes a file that only its owner can read. */
async function writeSecretJson({ files, port }: FileWriter, path: string, value: unknown): Promise<void> {
  const tempPath = `${path}.${port}.new`
  try {
    await files.remove(tempPath) // a leftover from a previous run may have a different mode
    const file = await files.open(tempPath, 'wx')
    try {
      await file.write(encodeUtf8(`${JSON.stringify(value, undefined, 2)}\n`))
      await file.sync()
    } finally {
      await file.close()
    }
    await files.rename(tempPath, path)
    await files.syncFolderOf(path)
  } catch (error) {
    await files.remove(tempPath).catch(() => {}) // report the original error instead
    throw fileError(error, path)
  }
}

function readText(files: FileSystem, path: string, maxBytes: number): string | undefined {
  try {
    const status = files.statSync(path)
    assertRegularFile(status, path)
    const size = status?.size
    if (size === undefined) return undefined
    if (size > maxBytes) throw new HearsayError('ERR_BAD_KEY', `${path} is ${size} bytes, too large for a keyring`)
    return decodeUtf8(files.readFileSync(path))
  } catch (error) {
    throw fileError(error, path)
  }
}

function isRetiring(value: unknown): value is RetiringKeys {
  if (typeof value !== 'object' || value === null) return false
  const { keys, awaited } = value as Partial<RetiringKeys>
  const isListed = Array.isArray(keys) && keys.every((key) => typeof key === 'string')
  const isMap = typeof awaited === 'object' && awaited !== null
  return isListed && isMap && Object.values(awaited).every((until) => typeof until === 'number')
}

/** Hides the JSON parser's error message, which could quote keys. */
function parseList(text: string, path: string): readonly string[] {
  const list = tryParseJson(text)
  if (Array.isArray(list) && list.length > 0 && list.every((key) => typeof key === 'string')) return list
  const advice = 'fix it, or copy the keyring of another member'
  throw new HearsayError('ERR_BAD_KEY', `${path} is not a JSON array of base64 keys, such as ["…"]: ${advice}`)
}

function tryParseJson(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}

function parseKeyAt(key: string, location: string): Uint8Array {
  try {
    return parseKey(key)
  } catch (error) {
    throw new HearsayError('ERR_BAD_KEY', `${location}: ${(error as Error).message}`)
  }
}
