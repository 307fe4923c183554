import { useEffect, useState } from 'preact/hooks'
import { ByteBudget, now, repeat } from './polling.ts'
import { type ApiError, request, type RequestOptions } from './request.ts'

/** The latest result of a route. */
export interface Poll<T> {
  /** The last response, or undefined until the first one arrives. A failed request does not clear it. */
  readonly data: T | undefined
  /** Why the last request failed, if it did. */
  readonly error: ApiError | undefined
  /** The age of `data`. A component that reads this value re-renders every second. */
  readonly ageMs: number
  /** Repeats the request now, for example after an action. */
  readonly refresh: () => void
}

interface Result<T> {
  readonly path?: string
  readonly data?: T
  readonly error?: ApiError
  readonly at?: number
}

/**
 * The polling budget that all screens share. The member feed has a separate budget, so that a screen's large response
 * cannot delay the feed.
 */
const budget = new ByteBudget()
const RETRY_MS = 5000

/**
 * Polls a route while the component is mounted and the tab is visible. Polling slows down when responses are large.
 *
 * @param path - As for `request()`. If it is undefined, no request is sent.
 * @param everyMs - The pause between requests. With `Infinity`, the request is repeated only by `refresh()` or after a
 *   lost connection.
 */
export function usePoll<T>(
  path: string | undefined,
  everyMs: number,
  options: Pick<RequestOptions, 'timeoutMs' | 'maxLines'> = {},
): Poll<T> {
  const [result, setResult] = useState<Result<T>>({})
  const [round, setRound] = useState(0)
  useEffect(() => {
    if (path === undefined) return undefined
    const stop = new AbortController()
    const step = async (): Promise<number> => {
      const outcome = await request<T>(path, { ...options, signal: stop.signal, onBytes: budget.spend }).then(
        (data): Result<T> => ({ data, at: Date.now() }),
        (error: ApiError): Result<T> => ({ error }),
      )
      if (!stop.signal.aborted)
        setResult((last) => ({ ...(outcome.error && last.path === path ? last : {}), ...outcome, path }))
      return outcome.error?.status === 0 ? Math.min(everyMs, RETRY_MS) : everyMs
    }
    void repeat(step, budget, stop.signal)
    return () => stop.abort()
  }, [path, everyMs, round])
  const { data, error, at }: Result<T> = result.path === path ? result : {}
  return {
    data,
    error,
    get ageMs() {
      return at === undefined ? 0 : Math.max(0, now.value - at)
    },
    refresh: () => setRound((count) => count + 1),
  }
}
