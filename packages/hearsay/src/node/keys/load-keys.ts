import type { NodeOptions } from '../api.ts'
import { HearsayError } from '../errors.ts'
import { type KeyInput, Keyring } from '../keyring.ts'
import { KeyringManager } from './keyring-manager.ts'
import { readKeyringFile } from './keyring-file.ts'

/**
 * Loads a node's initial keys from its keyring file or, if the file does not exist, from the `key` option.
 * @returns `undefined` if encryption is disabled.
 * @throws {HearsayError} `ERR_BAD_OPTION` if both provide keys; `ERR_NO_SUCH_FILE` if neither does; `ERR_BAD_KEY`;
 *   `ERR_FILE`.
 */
export function loadKeys({ key, keyring: path }: Pick<NodeOptions, 'key' | 'keyring'>): KeyringManager | undefined {
  const fromOption = key === undefined ? undefined : new Keyring(keyList(key))
  if (path === undefined) return fromOption && new KeyringManager(fromOption, undefined, false)
  const fromFile = readKeyringFile(path)
  if (fromFile !== undefined && fromOption !== undefined) {
    const advice = 'omit "key", which is only used to create a new keyring file'
    throw new HearsayError('ERR_BAD_OPTION', `"key" is set, but ${path} already contains keys: ${advice}`)
  }
  const keyring = fromFile === undefined ? fromOption : new Keyring(fromFile)
  if (keyring !== undefined) return new KeyringManager(keyring, path, fromFile === undefined)
  const advice = 'copy the keyring of another member, or set "key" to create it'
  throw new HearsayError('ERR_NO_SUCH_FILE', `the keyring ${path} does not exist: ${advice}`)
}

function keyList(key: NonNullable<NodeOptions['key']>): readonly KeyInput[] {
  const keys = Array.isArray(key) ? key : [key]
  if (keys.length === 0) throw new HearsayError('ERR_BAD_KEY', 'key is an empty list; omit it to disable encryption')
  return keys as readonly KeyInput[]
}
