/** Reads how to reach the processes of a data directory. Nothing here creates or changes a file. */
import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { NODE_FILES } from 'hearsay-common/node'
import { listKeyringFiles, readKeyringFile } from '../features/keys/index.ts'
import { toStamp } from '../node/startup/cluster-id.ts'
import type { NodeContact } from '../plugin-api/data-directory.ts'
import { readJson } from '../plugin-api/json-file.ts'
import { fingerprint, parseKey } from '../transport/keyring.ts'
import { KEY_FILE, readKeyFile } from './private-data.ts'
import { isLocked } from './storage/folder-lock.ts'

/**
 * Returns the contents of the address file of each running process of an application. An entry is undefined if its
 * process has not written the file.
 * @example
 * const [first] = await readRunningProcesses('data')
 */
export async function readRunningProcesses(dataDir: string): Promise<(NodeContact | undefined)[]> {
  const folder = join(dataDir, 'processes')
  const running: (NodeContact | undefined)[] = []
  for (const slot of readdirSync(folder).filter((name) => /^\d+$/.test(name)))
    if (await isLocked(join(folder, slot))) running.push(readContact(join(folder, `${slot}.address`)))
  return running
}

/**
 * Reads an address file. Returns undefined if it is missing or damaged.
 * @example
 * const contact = readContact('data/processes/0.address')
 */
export function readContact(path: string): NodeContact | undefined {
  const contact = Object(readJson(NODE_FILES, path, undefined)) as NodeContact
  return typeof contact.address === 'string' && typeof contact.instance === 'string' ? contact : undefined
}

/**
 * Returns the key that a private node has generated in its data directory, or undefined if there is none.
 * @throws {HearsayError} `ERR_BAD_KEY` or `ERR_FILE`.
 * @example
 * const key = readGeneratedKey('data')
 */
export function readGeneratedKey(dataDir: string): string | undefined {
  return existsSync(join(dataDir, KEY_FILE)) ? readKeyFile(dataDir) : undefined
}

/**
 * Returns the keys of a node whose key is configured, if its data directory has them too. That is so for an agent, after
 * a rotation, and for a server that has kept its generated key as the cluster's.
 * @param stampFile - The file with the fingerprints of the keys that are in use.
 * @throws {HearsayError} `ERR_BAD_KEY` or `ERR_FILE`.
 * @example
 * const keys = readSavedKeys('data', 'cluster')
 */
export function readSavedKeys(dataDir: string, stampFile: string): readonly Uint8Array[] | undefined {
  const [primary] = toStamp(readJson(NODE_FILES, join(dataDir, stampFile), undefined))?.keys ?? []
  const keyrings = listKeyringFiles(NODE_FILES, dataDir, '.keyring').map((path) => readKeyringFile(NODE_FILES, path))
  const generated = [readGeneratedKey(dataDir) ?? []].flat().map((key) => parseKey(key))
  return [...keyrings, generated].find((keys) => keys?.some((key) => fingerprint(key) === primary))
}
