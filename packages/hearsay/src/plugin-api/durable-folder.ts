import { HearsayError } from 'hearsay-common'
import type { ClosableStorage } from '../host/host.ts'
import { type ClusterStamp, toStamp } from '../node/startup/cluster-id.ts'
import type { Context } from './context.ts'
import { fileWriter, readJson, writeSecretJson } from './json-file.ts'

/** The file in a durable folder that names its cluster. */
const CLUSTER_FILE = 'cluster.json'
/** How long a node that has moved waits to learn whether a folder belongs to its cluster, as `ready()` does. */
const JOIN_TIMEOUT_MS = 60_000

/** Returns whether {@link openDurableFolder} will wait until the node has joined. */
export function awaitsCluster(context: Context, folder: string): boolean {
  const saved = readStamp(context, folder)
  return saved !== undefined && context.clusterId.hasMoved(saved)
}

function readStamp({ host: { files } }: Context, folder: string): ClusterStamp | undefined {
  try {
    return toStamp(readJson(files, `${folder}/${CLUSTER_FILE}`, undefined))
  } catch {
    return undefined // opening the storage says what is wrong with the folder
  }
}

/**
 * Like `host.openStorage()`, but refuses a folder that another cluster has written, and records this node's cluster in it.
 *
 * @throws {HearsayError} `ERR_FOREIGN_CLUSTER`; `ERR_TIMEOUT` if the node has other seeds or keys than the folder was written
 *   with, and cannot join; or an error of `host.openStorage()`.
 */
export async function openDurableFolder(
  context: Context,
  folder: string,
  onFailure: (error: Error) => void,
  isReplica = true,
): Promise<ClosableStorage> {
  const { host, node, clusterId } = context
  const path = `${folder}/${CLUSTER_FILE}`
  const saved = readStamp(context, folder)
  if (saved !== undefined) {
    const admission = clusterId.admits(saved)
    if (clusterId.hasMoved(saved)) await node.ready({ timeoutMs: JOIN_TIMEOUT_MS })
    if (!(await admission)) {
      const advice = `to merge it into this cluster, run "rm ${path}"; to discard it, run "rm -r ${folder}"`
      throw new HearsayError('ERR_FOREIGN_CLUSTER', `the folder ${folder} has the data of another cluster: ${advice}`)
    }
  }
  const storage = await host.openStorage(folder, onFailure, isReplica)
  let writing = Promise.resolve()
  let isDue = false
  const write = (): Promise<void> | undefined => {
    isDue = false
    return context.isHalted() ? undefined : writeSecretJson(fileWriter(context), path, clusterId.stamp)
  }
  // A failed write is a finding. The old file stays, which at worst makes the next start wait until the node has joined.
  const save = (): Promise<void> => {
    if (!isDue) writing = writing.then(write).catch(() => {})
    isDue = true
    return writing
  }
  const unsubscribe = clusterId.onChange(() => void save())
  const close = storage.close?.bind(storage)
  let closing: Promise<void> | undefined
  await save()
  storage.close = () => {
    unsubscribe()
    return (closing ??= save().then(close))
  }
  return storage
}
