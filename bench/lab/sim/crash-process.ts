import { respondToParent } from '../../../test/support/run-in-child.ts'
import { measureCrashes } from './measure-crashes.ts'

await respondToParent(measureCrashes)
