import { readFileSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { HearsayError } from '../errors.ts'
import { fileError } from '../payloads/file-error.ts'
import type { RetiringKeys } from './key-api.ts'
import { writeSecretFile } from './secret-file.ts'

/**
 * Returns the path of the file that lists a keyring's deprecated keys. The file contains only fingerprints, no secrets.
 */
function retiringPath(keyFile: string): string {
  return `${keyFile}.retiring`
}

/**
 * Reads the deprecation state, or returns `undefined` if there is none.
 * @throws {HearsayError} `ERR_FILE`.
 */
export function readRetiring(keyFile: string): RetiringKeys | undefined {
  const path = retiringPath(keyFile)
  let value: unknown
  try {
    value = JSON.parse(readFileSync(path, 'utf8'))
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined
    value = undefined
  }
  if (isRetiring(value)) return value
  const advice = 'delete it, and remove old keys with "hearsay keys remove"'
  throw new HearsayError('ERR_FILE', `${path} is not a valid list of retiring keys: ${advice}`)
}

/**
 * Writes the deprecation state, or deletes the file if `state` is `undefined`.
 * @throws {HearsayError} `ERR_DISK_FULL`, `ERR_NO_SUCH_FILE` or `ERR_FILE`.
 */
export async function writeRetiring(keyFile: string, state: RetiringKeys | undefined): Promise<void> {
  const path = retiringPath(keyFile)
  if (state !== undefined) return writeSecretFile(path, `${JSON.stringify(state, undefined, 2)}\n`)
  await rm(path, { force: true }).catch((error: unknown) => {
    throw fileError(error, path)
  })
}

function isRetiring(value: unknown): value is RetiringKeys {
  if (typeof value !== 'object' || value === null) return false
  const { keys, awaited } = value as Partial<RetiringKeys>
  const isListed = Array.isArray(keys) && keys.every((key) => typeof key === 'string')
  const isMap = typeof awaited === 'object' && awaited !== null
  return isListed && isMap && Object.values(awaited).every((until) => typeof until === 'number')
}
