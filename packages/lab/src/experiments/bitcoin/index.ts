import type { Experiment } from '../experiment.ts'
import { compactBlocks } from './compact-blocks.ts'
import { dandelion } from './dandelion.ts'
import { erlay } from './erlay.ts'
import { largeMessages } from './large-messages.ts'

/** Experiments on Bitcoin's relay protocols, using the layers in `extras/src/relay`. */
export const bitcoinExperiments: readonly Experiment[] = [compactBlocks, dandelion, erlay, largeMessages]
