import { BusyThreads } from '../../sweep/run/busy-threads.ts'
import type { LifeFigures, LifeOrder } from './life.ts'

/** Lives through a cluster, here or elsewhere. It may be asked for many at once. */
export type LiveThrough = (order: LifeOrder, tellDone: (done: number) => void) => Promise<LifeFigures>

/**
 * Simulated clusters on worker threads.
 * @param signal ends every life at once
 * @param workers default one a core
 */
export function lifeThreads(signal: AbortSignal, workers?: number): BusyThreads<LifeOrder, LifeFigures> {
  return new BusyThreads(new URL('./life-thread.js', import.meta.url), signal, workers)
}
