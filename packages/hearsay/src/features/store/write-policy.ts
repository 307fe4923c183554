import { HearsayError } from 'hearsay-common'
import { mayWrite, type Partition, type PartitionPolicy } from '../partition/index.ts'

/** Returns whether a store's policy allows writes. Any policy other than `'serve'` also requires that the node may write. */
export function allowsWrites(
  policy: PartitionPolicy<string>,
  partition: Pick<Partition, 'mayWrite' | 'view'> | undefined,
): boolean {
  return policy === 'serve' || partition === undefined || (partition.mayWrite && mayWrite(policy, partition.view))
}

/**
 * Throws unless the store's partition policy allows writes.
 * @throws {HearsayError} `ERR_READ_ONLY_PARTITION`.
 */
export function assertMayWrite(
  store: string,
  policy: PartitionPolicy<string>,
  partition: Pick<Partition, 'mayWrite' | 'view'> | undefined,
): void {
  if (partition === undefined || allowsWrites(policy, partition)) return
  const { view } = partition
  const where =
    view.quorumStatus === 'forming'
      ? 'the cluster has not agreed on its members'
      : `quorum status: ${view.quorumStatus}`
  const missing = view.missing.length > 0 ? `, missing: ${view.missing.toSorted().join(', ')}` : ''
  const message = `store "${store}" is read-only on this node (${where}${missing})`
  throw new HearsayError('ERR_READ_ONLY_PARTITION', message)
}
