import type { PartitionView } from './events.ts'
import type { PartitionPolicy } from './options.ts'

/** Returns whether a policy allows writes for the given view. */
export function mayWrite<P>(policy: PartitionPolicy<P>, view: PartitionView<P>): boolean {
  if (typeof policy === 'function') return policy(view)
  return policy === 'serve' || view.quorumStatus === 'majority'
}
