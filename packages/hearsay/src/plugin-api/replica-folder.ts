import { encodeUtf8, toHex } from 'hearsay-common'
import { fileError } from 'hearsay-common/io'
import { sha256 } from '../core/sha256.ts'
import type { ClosableStorage } from '../host/host.ts'
import type { Context } from './context.ts'
import { admitFolder, openDurableFolder } from './durable-folder.ts'
import { openSecretCopy } from './shared-folder.ts'
import { servedCopies } from './stored-copies/serving.ts'

/** The folder that keeps a store or a CRDT. */
export interface ReplicaFolder {
  readonly path: string
  /**
   * Opens this process's copy.
   * @throws {HearsayError} An error of {@link admitFolder} or of `host.openStorage()`.
   */
  open(onFailure: (error: Error) => void): Promise<ClosableStorage>
}

/** Returns the folder that the option `durable` names. */
export function namedFolder(context: Context, path: string): ReplicaFolder {
  return { path, open: (onFailure) => openDurableFolder(context, path, onFailure) }
}

/**
 * Returns the folder of a store or CRDT, relative to a data directory. It is the same on every member.
 * @param type - Distinguishes replicas that have the same name, but cannot read each other's data.
 */
export function replicaFolderName(kind: 'stores' | 'crdts', name: string, type = ''): string {
  // The name alone may have characters that a folder cannot have, or differ from another name only in case.
  const hash = toHex(sha256(encodeUtf8(JSON.stringify([name, type]))).subarray(0, 16))
  return `${kind}/${name.replace(/[^\w-]/g, '_').slice(0, 40)}-${hash}`
}

/** Returns the folder of a replica that has no option `durable`, or undefined if the node has no data directory. */
export function defaultFolder(
  context: Context,
  kind: 'stores' | 'crdts',
  name: string,
  type = '',
): ReplicaFolder | undefined {
  const { host, settings } = context
  if (settings.dataDir === undefined) return undefined
  const dataDir = host.files.resolve(settings.dataDir)
  const folderName = replicaFolderName(kind, name, type)
  const path = `${dataDir}/${folderName}`
  return {
    path,
    async open(onFailure) {
      await admitFolder(context, dataDir)
      try {
        for (const folder of [`${dataDir}/${kind}`, path]) await host.files.createFolder(folder)
      } catch (error) {
        throw fileError(error, path)
      }
      return context.use(servedCopies).claim(folderName, () => openSecretCopy(host, path, onFailure))
    },
  }
}
