import type { Host } from '../../../host/host.ts'

/** The number of shards that one turn of the event loop visits. */
const SHARDS_PER_TURN = 1024

/**
 * Runs work that yields once per shard, without blocking the event loop. The first turn's share runs at once. The work is
 * abandoned if `isWanted` returns false before a later turn, and the result is then undefined.
 */
export async function inSteps<T>(
  host: Pick<Host, 'defer'>,
  work: Generator<void, T | undefined>,
  isWanted: () => boolean,
): Promise<T | undefined> {
  for (let count = 1; ; count++) {
    const step = work.next()
    if (step.done === true) return step.value
    if (count % SHARDS_PER_TURN !== 0) continue
    await new Promise<void>((resolve) => host.defer(resolve))
    if (!isWanted()) return void work.return(undefined)
  }
}
