import type { StrongRange } from 'hearsay/plugins'
import { rangeId } from './change-index.ts'

/**
 * Wraps a read so that concurrent callers share it. A caller never joins a read that has already started, because that
 * one could miss a write that the caller has seen acknowledged.
 */
export function shareReads<T>(read: (range: StrongRange) => Promise<T>): (range: StrongRange) => Promise<T> {
  const latest = new Map<string, { result: Promise<T>; hasStarted: boolean }>()
  return (range) => {
    const id = rangeId(range)
    const previous = latest.get(id)
    if (previous?.hasStarted === false) return previous.result
    const start = (): Promise<T> => {
      next.hasStarted = true
      return read(range).finally(() => latest.get(id) === next && latest.delete(id))
    }
    const next = { result: (previous?.result ?? Promise.resolve()).then(start, start), hasStarted: false }
    latest.set(id, next)
    return next.result
  }
}
