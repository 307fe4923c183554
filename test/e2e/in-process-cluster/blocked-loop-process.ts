import { respondToParent } from '../../support/run-in-child.ts'
import { runBlockedLoop } from './blocked-loop.ts'

/** Runs the cluster in a separate process, so that only its own event loop is blocked. */
await respondToParent(runBlockedLoop)
