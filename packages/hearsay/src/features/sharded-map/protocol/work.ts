type Limit = 'batchBytes' | 'windowBytes' | 'diskBatchBytes' | 'diskGarbageBytes' | 'stepCost' | 'restoring' | 'tenure'

/**
 * Limits that affect only speed. The check `sharded-map` varies them, so that a run with few keys still reaches every
 * code path.
 */
export const TUNING: Record<Limit, number> = {
  /** A batch takes no more records once it has this size. */
  batchBytes: 256 * 1024,
  /** A link sends no more batches while this much is unacknowledged. */
  windowBytes: 1024 * 1024,
  /** A batch for the disk takes no more shards once it has this size. */
  diskBatchBytes: 2 * 1024 * 1024,
  /** However small a stored copy is, its log may have this much garbage before it is compacted. */
  diskGarbageBytes: 64 * 1024,
  /** The budget of work per turn of the event loop. One unit is the cost of ranking one member for one shard. */
  stepCost: 4096,
  /** How many shards are fetched or restored at once. */
  restoring: 256,
  /**
   * If the shards are reassigned this many times since an owner last took its shards over, the owner stops serving
   * until its next takeover.
   */
  tenure: 64,
}

/** The value that {@link Work} yields to wait for the next input. */
export const WAIT = -1

/**
 * A long task, split into steps by a generator. It yields the cost of each step, or {@link WAIT}. The caller can
 * abandon the task at any yield.
 */
export type Work<R = void> = Generator<number, R, void>

/** Waits for a condition. */
export function* until(condition: () => boolean): Work {
  while (!condition()) yield WAIT
}

/** Runs one turn's share of some work. Returns whether it needs another turn. */
export function advance(work: Work, isWanted: () => boolean): boolean {
  for (let budget = TUNING.stepCost; budget > 0; ) {
    const step = work.next()
    if (step.done === true || step.value === WAIT || !isWanted()) return false
    budget -= step.value
  }
  return true
}
