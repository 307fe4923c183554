import type { PartitionView } from './events.ts'
import type { PartitionPolicy } from './options.ts'

/** Whether a policy lets a node write that sees the cluster so. */
export function mayWrite<P>(policy: PartitionPolicy<P>, view: PartitionView<P>): boolean {
  if (typeof policy === 'function') return policy(view)
  return policy === 'serve' || view.standing === 'majority'
}
