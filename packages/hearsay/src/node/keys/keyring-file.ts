import { readFileSync, statSync } from 'node:fs'
import { HearsayError } from '../errors.ts'
import { hasKey, parseKey } from '../keyring.ts'
import { fileError } from '../payloads/file-error.ts'
import { writeSecretFile } from './secret-file.ts'

/** A thousand keys; a wrong path must not fill the memory. */
const MAX_BYTES = 65_536

/**
 * The keys of a file as Serf has it with `-keyring-file`: a JSON list of base64 texts, the primary key first.
 * @returns undefined if there is no such file
 * @throws HearsayError ERR_BAD_KEY if anything in it is no key, ERR_FILE if it cannot be read
 */
export function readKeyringFile(path: string): readonly Uint8Array[] | undefined {
  const text = readText(path)
  if (text === undefined) return undefined
  const keys = parseList(text, path).map((key, i) => parseNamed(key, `${path}, key ${i + 1}`))
  return keys.filter((key, i) => !hasKey(keys.slice(0, i), key))
}

/** @throws HearsayError ERR_DISK_FULL, ERR_NO_SUCH_FILE, ERR_FILE */
export function writeKeyringFile(path: string, keys: readonly Uint8Array[]): Promise<void> {
  const texts = keys.map((key) => Buffer.from(key).toString('base64'))
  return writeSecretFile(path, `${JSON.stringify(texts, undefined, 2)}\n`)
}

function readText(path: string): string | undefined {
  try {
    const { size } = statSync(path)
    if (size > MAX_BYTES) throw new HearsayError('ERR_BAD_KEY', `${path} has ${size} bytes: that is no keyring`)
    return readFileSync(path, 'utf8')
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined
    throw fileError(error, path)
  }
}

/** The parser's own message would quote the text, which may hold keys. */
function parseList(text: string, path: string): readonly string[] {
  const list = parsed(text)
  if (Array.isArray(list) && list.length > 0 && list.every((key) => typeof key === 'string')) return list
  const advice = 'mend it, or copy that of another member'
  throw new HearsayError('ERR_BAD_KEY', `${path} is no JSON list of keys in base64, as ["…"]: ${advice}`)
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}

function parseNamed(key: string, where: string): Uint8Array {
  try {
    return parseKey(key)
  } catch (error) {
    throw new HearsayError('ERR_BAD_KEY', `${where}: ${(error as Error).message}`)
  }
}
