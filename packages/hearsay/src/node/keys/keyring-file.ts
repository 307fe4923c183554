import { readFileSync, statSync } from 'node:fs'
import { HearsayError } from '../errors.ts'
import { hasKey, parseKey } from '../keyring.ts'
import { fileError } from '../payloads/file-error.ts'
import { writeSecretFile } from './secret-file.ts'

/** Enough for a thousand keys, while a wrong path cannot exhaust memory. */
const MAX_BYTES = 65_536

/**
 * Reads a keyring file in the format of Serf's `-keyring-file`: a JSON array of base64 keys, primary key first.
 * @returns `undefined` if the file does not exist.
 * @throws {HearsayError} `ERR_BAD_KEY` if the contents are invalid; `ERR_FILE` if the file cannot be read.
 */
export function readKeyringFile(path: string): readonly Uint8Array[] | undefined {
  const text = readText(path)
  if (text === undefined) return undefined
  const keys = parseList(text, path).map((key, i) => parseKeyAt(key, `${path}, key ${i + 1}`))
  return keys.filter((key, i) => !hasKey(keys.slice(0, i), key))
}

/**
 * Writes a keyring file atomically.
 * @throws {HearsayError} `ERR_DISK_FULL`, `ERR_NO_SUCH_FILE` or `ERR_FILE`.
 */
export function writeKeyringFile(path: string, keys: readonly Uint8Array[]): Promise<void> {
  const texts = keys.map((key) => Buffer.from(key).toString('base64'))
  return writeSecretFile(path, `${JSON.stringify(texts, undefined, 2)}\n`)
}

function readText(path: string): string | undefined {
  try {
    const { size } = statSync(path)
    if (size > MAX_BYTES) throw new HearsayError('ERR_BAD_KEY', `${path} is ${size} bytes, too large for a keyring`)
    return readFileSync(path, 'utf8')
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined
    throw fileError(error, path)
  }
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
