import { readFileSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { HearsayError } from '../errors.ts'
import { fileError } from '../payloads/file-error.ts'
import type { RetiringKeys } from './key-api.ts'
import { writeSecretFile } from './secret-file.ts'

/** Where it stands which keys of a keyring file are to go. It holds no secrets, only fingerprints. */
function pathBeside(keyFile: string): string {
  return `${keyFile}.retiring`
}

/** @returns undefined if no keys are to go. @throws HearsayError ERR_FILE */
export function readRetiring(keyFile: string): RetiringKeys | undefined {
  const path = pathBeside(keyFile)
  let value: unknown
  try {
    value = JSON.parse(readFileSync(path, 'utf8'))
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined
    value = undefined
  }
  if (isRetiring(value)) return value
  const advice = 'delete it, and remove old keys with "hearsay keys remove"'
  throw new HearsayError('ERR_FILE', `${path} does not say which keys are to go: ${advice}`)
}

/** @param state undefined if none are to go any more. @throws HearsayError ERR_DISK_FULL, ERR_NO_SUCH_FILE, ERR_FILE */
export async function writeRetiring(keyFile: string, state: RetiringKeys | undefined): Promise<void> {
  const path = pathBeside(keyFile)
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
