import type { Experiment } from '../experiment.ts'
import { fixedSize } from './fixed-size.ts'
import { merkle } from './merkle.ts'
import { ranges } from './ranges.ts'
import { rateless } from './rateless.ts'

/** How two replicas find what they differ in. */
export const reconcileExperiments: readonly Experiment[] = [rateless, fixedSize, ranges, merkle]
