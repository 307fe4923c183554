import type { Experiment } from '../experiment.ts'
import { fixedSize } from './fixed-size.ts'
import { merkle } from './merkle.ts'
import { ranges } from './ranges.ts'
import { rateless } from './rateless.ts'

/** The set reconciliation experiments. */
export const reconcileExperiments: readonly Experiment[] = [rateless, fixedSize, ranges, merkle]
