import type { NodeOptions } from '../api.ts'
import { HearsayError } from '../errors.ts'
import { type KeyInput, Keyring } from '../keyring.ts'
import { KeyKeeper } from './key-keeper.ts'
import { readKeyringFile } from './keyring-file.ts'

/**
 * The keys that a node begins with: those of its file, else those that are given.
 * @returns undefined for a node without encryption
 * @throws HearsayError ERR_BAD_KEY, ERR_BAD_OPTION if there are both, ERR_NO_SUCH_FILE if there are neither, ERR_FILE
 */
export function checkKeys({ key, keyring: path }: Pick<NodeOptions, 'key' | 'keyring'>): KeyKeeper | undefined {
  const given = key === undefined ? undefined : new Keyring(keyList(key))
  if (path === undefined) return given && new KeyKeeper(given, undefined, false)
  const kept = readKeyringFile(path)
  if (kept !== undefined && given !== undefined) {
    const advice = 'leave "key" out, which only begins a new file'
    throw new HearsayError('ERR_BAD_OPTION', `keys are given, and ${path} has some too: ${advice}`)
  }
  const keyring = kept === undefined ? given : new Keyring(kept)
  if (keyring !== undefined) return new KeyKeeper(keyring, path, kept === undefined)
  const advice = 'copy that of another member, or give a key to begin it with'
  throw new HearsayError('ERR_NO_SUCH_FILE', `the keyring ${path} is not there: ${advice}`)
}

function keyList(key: NonNullable<NodeOptions['key']>): readonly KeyInput[] {
  const keys = Array.isArray(key) ? key : [key]
  if (keys.length === 0) throw new HearsayError('ERR_BAD_KEY', 'key is an empty list; leave it out to run without one')
  return keys as readonly KeyInput[]
}
