import { HearsayError, shellQuote } from 'hearsay-common'
import type { ClosableStorage } from '../host/host.ts'
import { type ClusterStamp, toStamp } from '../node/startup/cluster-id.ts'
import type { Plugin } from '../node/plugin.ts'
import type { Context } from './context.ts'
import { type FileWriter, fileWriter, readJson, writeSecretJson } from './json-file.ts'

/** The file in a durable folder that names its cluster. nodemon would restart whenever a `.json` file changes. */
const CLUSTER_FILE = 'cluster'
/**
 * How long a node whose label, keys or seeds were replaced waits to join. Only after joining can it tell whether a
 * folder belongs to its cluster.
 */
const JOIN_TIMEOUT_MS = 60_000

/** Returns whether {@link admitFolder} will wait until the node has joined. */
export function awaitsCluster(context: Context, folder: string, file: string = CLUSTER_FILE): boolean {
  const saved = readStamp(context, folder, file)
  return saved !== undefined && context.clusterId.hasMoved(saved)
}

/** Returns the cluster that has written a folder, or undefined if that is unknown. */
export function readStamp(
  { host: { files } }: Context,
  folder: string,
  file: string = CLUSTER_FILE,
): ClusterStamp | undefined {
  try {
    return toStamp(readJson(files, `${folder}/${file}`, undefined))
  } catch {
    return undefined // opening the storage says what is wrong with the folder
  }
}

/**
 * Checks that a folder was not written by another cluster. If the node has moved (its label, keys or seeds were
 * replaced), the check waits until the node has joined.
 * @throws {HearsayError} `ERR_FOREIGN_CLUSTER`, or `ERR_TIMEOUT` if the node has moved and cannot join.
 */
export async function admitFolder(context: Context, folder: string, file: string = CLUSTER_FILE): Promise<void> {
  const { node, clusterId } = context
  const saved = readStamp(context, folder, file)
  if (saved === undefined) return
  const admission = clusterId.admits(saved)
  if (clusterId.hasMoved(saved)) await node.ready({ timeoutMs: JOIN_TIMEOUT_MS })
  if (!(await admission)) throw foreignFolderError(folder, 'another cluster', file)
}

/** Returns the error for a folder with the data of `owner`. */
export function foreignFolderError(folder: string, owner: string, file: string = CLUSTER_FILE): HearsayError {
  const advice = `give this process the same key, label and seeds as that cluster, or use another folder; only if you have replaced those settings on purpose, stop the processes that use the folder, and run "rm ${shellQuote(`${folder}/${file}`)}" to keep its data`
  return new HearsayError('ERR_FOREIGN_CLUSTER', `the folder ${folder} has the data of ${owner}: ${advice}`)
}

/**
 * Writes the stamp (the record that identifies this node's cluster) to a folder, and rewrites the file whenever the
 * stamp changes. Resolves after the first write, with a function that writes once more and stops the updates.
 */
export async function stampFolder(
  context: Context,
  folder: string,
  file: string = CLUSTER_FILE,
  writer: FileWriter = fileWriter(context),
): Promise<() => Promise<void>> {
  const { clusterId } = context
  const path = `${folder}/${file}`
  let writing = Promise.resolve()
  let isDue = false
  const write = (): Promise<void> | undefined => {
    isDue = false
    return context.isHalted() ? undefined : writeSecretJson(writer, path, clusterId.stamp)
  }
  // A failed write is not thrown, because it is reported as a finding. The old file stays, which at worst makes the
  // next start wait until the node has joined.
  const save = (): Promise<void> => {
    if (!isDue) writing = writing.then(write).catch(() => {})
    isDue = true
    return writing
  }
  const unsubscribe = clusterId.onChange(() => void save())
  await save()
  return () => {
    unsubscribe()
    return save()
  }
}

/**
 * Like `host.openStorage()`, but refuses a folder that another cluster has written, and records this node's cluster in
 * it.
 * @throws {HearsayError} An error of {@link admitFolder} or of `host.openStorage()`.
 */
export async function openDurableFolder(
  context: Context,
  folder: string,
  onFailure: (error: Error) => void,
  isReplica = true,
): Promise<ClosableStorage> {
  await admitFolder(context, folder)
  const storage = await context.host.openStorage(folder, onFailure, isReplica)
  const finish = await stampFolder(context, folder)
  const close = storage.close?.bind(storage)
  let closing: Promise<void> | undefined
  storage.close = () => (closing ??= finish().then(close))
  return storage
}

/**
 * Ties a folder of ordinary files to its cluster. Call `node.claimFolder()` before using the files. That method returns
 * a promise if the node must join first, and otherwise undefined. The promise rejects like `node.store()`.
 * @param hasData - Whether the folder has anything that another cluster must not get.
 * @example
 * const plugins = [folderGuard('/var/lib/hearsay', true)]
 */
export function folderGuard(folder: string, hasData: boolean): Plugin<{ claimFolder(): Promise<void> | undefined }> {
  const file = '.cluster.json' // the other names are those of stores
  return {
    name: 'folder-guard',
    setup(context) {
      let stamping: ReturnType<typeof stampFolder> | undefined
      const stamp = (): undefined => void (stamping = stampFolder(context, folder, file))
      context.hook('close', async () => (await stamping)?.())
      const claimFolder = (): Promise<void> | undefined => {
        if (hasData && awaitsCluster(context, folder, file)) return admitFolder(context, folder, file).then(stamp)
        if (hasData) context.clusterId.merge(readStamp(context, folder, file)?.id ?? 0)
        return stamp()
      }
      return { claimFolder }
    },
  }
}
