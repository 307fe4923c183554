import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { waitUntil } from './wait-until.ts'

/** Returns the heap and external memory in use, in bytes. Only meaningful with `--expose-gc`. */
export function heapInUse(): number {
  for (let i = 0; i < 2; i++) globalThis.gc?.()
  const { heapUsed, external } = process.memoryUsage() // external includes array buffers
  return heapUsed + external
}

/** Returns whether the garbage collector is exposed. */
export function canCollect(): boolean {
  return globalThis.gc !== undefined
}

/** Runs a full garbage collection, even in a process that was started without `--expose-gc`. */
export function collectGarbage(): void {
  setFlagsFromString('--expose-gc')
  runInNewContext('gc')()
}

/**
 * Collects garbage until every target is gone. One collection is not enough: while V8 optimizes a function on a
 * background thread, it holds the function's closure and everything that the closure can reach.
 *
 * @throws {Error} If a target is still reachable after 10 seconds.
 */
export async function waitUntilCollected(references: readonly WeakRef<object>[]): Promise<void> {
  const reachable = (): number => references.filter((reference) => reference.deref() !== undefined).length
  const isCollected = (): boolean => {
    collectGarbage()
    return reachable() === 0
  }
  await waitUntil(`none of ${references.length} objects is reachable`, isCollected, {
    timeoutMs: 10_000,
    seen: reachable,
  })
}
