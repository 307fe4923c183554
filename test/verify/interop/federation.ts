import { checkPartitionedDatacenter } from '../../features/federation/partitioned-datacenter.ts'
import { checkTwoClusters } from '../../interop/kubernetes/two-clusters.ts'
import type { Check } from '../check.ts'

/** Service discovery across datacenters, with real agents. */
export const check: Check = {
  name: 'federation',
  title: 'services are discovered across datacenters, and local discovery is unaffected while one is partitioned',
  async run(size, report, signal) {
    await checkPartitionedDatacenter(size, report, signal)
    await checkTwoClusters(size, report, signal)
  },
}
