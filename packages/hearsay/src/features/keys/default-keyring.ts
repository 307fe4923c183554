/** The keyring file in a data directory, which a node or an agent uses unless the option `keyring` is set. */
import { encodeUtf8, toHex } from 'hearsay-common'
import { fileError, type FileSystem } from 'hearsay-common/io'
import { sha256 } from '../../core/sha256.ts'
import { toBase64 } from '../../plugin-api/base64.ts'
import { type FileWriter, writeSecretJson } from '../../plugin-api/json-file.ts'
import { hasKey } from '../../transport/keyring.ts'
import { hashKey, readKeyHistory, readKeyringFile, writeKeyringFile } from './keyring-file.ts'

const ID_LENGTH = 8

/** The keys to start with, and the file that keeps them. */
export interface DefaultKeyring {
  /** The file may not exist yet. */
  readonly path: string
  readonly keys: readonly Uint8Array[]
  /** The id of the configured keys, if they have changed since the file was last used. */
  readonly newConfiguration: string | undefined
  /** Set if the directory's latest keys are not used. */
  readonly warning: string | undefined
}

/**
 * Reconciles the configured keys with the saved ones, without writing. It chooses the newest file that has ever held a
 * configured key, and otherwise a new file. A file is never renamed, because running workers may be using it.
 *
 * @param name - The start of the file's name. The rest is the id of the keys that were configured at its creation.
 * @throws {HearsayError} `ERR_BAD_KEY` or `ERR_FILE`.
 */
export function findDefaultKeyring(
  files: FileSystem,
  folder: string,
  name: string,
  configured: readonly Uint8Array[],
): DefaultKeyring {
  const id = idOf(configured)
  const prefix = `${folder}/${name}-`
  const paths = listKeyringFiles(files, folder, name)
  const warningFor = (path: string): string | undefined =>
    paths.length === 0 || path === paths[0]
      ? undefined
      : `the keys in ${paths[0]} are not used, because another key is configured: restore the previous key setting to use them, or delete the file`
  for (const path of paths) {
    const ring = readKeyringFile(files, path) ?? []
    const { retired, configured: previous = path.slice(-ID_LENGTH) } = readKeyHistory(files, path)
    const warning = warningFor(path)
    if (previous === id) return { path, keys: ring, newConfiguration: undefined, warning }
    const isRetired = (key: Uint8Array): boolean => retired.includes(hashKey(key))
    if (path !== prefix + id && !configured.some((key) => hasKey(ring, key) || isRetired(key))) continue
    // Keys that came only from the previous configuration go with it.
    const kept = ring.filter((key) => previous !== idOf(ring) || hasKey(configured, key))
    const primary = [...configured.slice(0, 1).filter((key) => !isRetired(key)), ...ring].slice(0, 1)
    const all = [...primary, ...kept, ...configured.filter((key) => !isRetired(key))]
    return { path, keys: all.filter((key, i) => !hasKey(all.slice(0, i), key)), newConfiguration: id, warning }
  }
  return { path: prefix + id, keys: configured, newConfiguration: undefined, warning: warningFor(prefix + id) }
}

/**
 * Saves the outcome of a changed configuration, if there is one. After a crash, the next start repeats the step.
 * @throws {HearsayError} `ERR_DISK_FULL`, `ERR_NO_SUCH_FILE` or `ERR_FILE`.
 */
export async function saveConfiguration(writer: FileWriter, keyring: DefaultKeyring): Promise<void> {
  const { path, keys, newConfiguration: configured } = keyring
  if (configured === undefined) return
  if (idOf(readKeyringFile(writer.files, path) ?? []) !== idOf(keys)) await writeKeyringFile(writer, path, keys)
  await writeSecretJson(writer, `${path}.history`, { ...readKeyHistory(writer.files, path), configured })
}

/** Returns the paths of a folder's keyring files, newest first. @throws {HearsayError} `ERR_FILE`. */
export function listKeyringFiles(files: FileSystem, folder: string, name: string): string[] {
  const prefix = `${folder}/${name}-`
  try {
    return (files.statSync(folder) === undefined ? [] : files.listSync(folder))
      .map((entry) => `${folder}/${entry}`)
      .filter((path) => path.startsWith(prefix) && /^[\da-f]{8}$/.test(path.slice(prefix.length)))
      .map((path) => ({ path, at: files.statSync(path)?.modifiedAtMs ?? 0 }))
      .toSorted((a, b) => b.at - a.at)
      .map(({ path }) => path)
  } catch (error) {
    throw fileError(error, folder)
  }
}

function idOf(keys: readonly Uint8Array[]): string {
  return toHex(sha256(encodeUtf8(keys.map(toBase64).join()))).slice(0, ID_LENGTH)
}
