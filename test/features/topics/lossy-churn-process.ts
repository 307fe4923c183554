import { respondToParent } from '../../support/run-in-child.ts'
import { runLossyChurn } from './lossy-churn.ts'

await respondToParent(runLossyChurn)
