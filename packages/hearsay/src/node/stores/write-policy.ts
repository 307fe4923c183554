import { mayWrite, type PartitionPolicy } from '../../protocols/guard/index.ts'
import { HearsayError } from '../errors.ts'
import type { Partition } from '../partition.ts'

/**
 * Where the node as a whole may not write, a store with a policy of its own may not either.
 * @throws HearsayError ERR_READ_ONLY_PARTITION
 */
export function assertMayWrite(
  store: string,
  policy: PartitionPolicy<string>,
  partition: Pick<Partition, 'mayWrite' | 'view'> | undefined,
): void {
  if (policy === 'serve' || partition === undefined) return
  const { view } = partition
  if (partition.mayWrite && mayWrite(policy, view)) return
  const where = view.standing === 'forming' ? 'the cluster has not agreed on its members' : `standing: ${view.standing}`
  const missing = view.missing.length > 0 ? `, missing: ${view.missing.toSorted().join(', ')}` : ''
  const message = `store "${store}" takes no writes on this node now (${where}${missing})`
  throw new HearsayError('ERR_READ_ONLY_PARTITION', message)
}
