import { type FuzzOptions, type FuzzResult, fuzzDecoders } from './fuzz-decoders.ts'
import { fuzzLiveNodes, type LiveFuzzPlan, type LiveFuzzResult } from './fuzz-live-node.ts'
import { canCollect } from '../support/heap.ts'

/** The amount of input for each phase. */
export interface FuzzPlan {
  readonly decoders: Omit<FuzzOptions, 'onProgress'>
  readonly live: LiveFuzzPlan
}

/** The results of both phases. */
export interface FuzzOutcome {
  readonly decoders: FuzzResult
  readonly live: LiveFuzzResult
  /** Whether garbage collection could be forced, which makes the memory figures meaningful. */
  readonly isCollected: boolean
}

/** Fuzzes the decoders and then running nodes. */
export async function runFuzz(plan: FuzzPlan, progress: (text: string) => void): Promise<FuzzOutcome> {
  const every = 500_000
  const onProgress = (done: number, total: number): void => {
    if (done % every === 0) progress(`decoders: ${done} of ${total}`)
  }
  const decoders = fuzzDecoders({ ...plan.decoders, onProgress })
  const live = await fuzzLiveNodes(plan.live, progress)
  return { decoders, live, isCollected: canCollect() }
}
