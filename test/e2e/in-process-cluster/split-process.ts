import { respondToParent } from '../../support/run-in-child.ts'
import { runSplitCluster } from './split-cluster.ts'

/** Runs the partitioned cluster in a separate process. */
await respondToParent(runSplitCluster)
