import { respondToParent } from '../../test/support/run-in-child.ts'
import { runTrial } from './trial.ts'

await respondToParent(runTrial)
