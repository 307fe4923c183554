import { respondToParent } from '../../../test/support/run-in-child.ts'
import { measureSim } from './measure-sim.ts'

await respondToParent(measureSim)
