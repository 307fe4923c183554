import { useEffect, useRef, useState } from 'preact/hooks'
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
  /** Sends one request now, and resolves once `data` is at least as new as its response. @throws {ApiError} */
  readonly read: () => Promise<T>
}

interface Result<T> {
  readonly path?: string | undefined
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
  /** The numbers of the last request and of the one that is shown. A slow response must not replace a newer one. */
  const requests = useRef({ path, sent: 0, shown: 0 }).current
  requests.path = path
  const read = async (signal?: AbortSignal): Promise<T> => {
    const number = ++requests.sent
    const show = (outcome: Result<T>): void => {
      if (signal?.aborted === true || number < requests.shown || path !== requests.path) return
      requests.shown = number
      setResult((last) => ({ ...(outcome.error && last.path === path ? last : {}), ...outcome, path }))
    }
    try {
      const data = await request<T>(path ?? '', { ...options, signal, onBytes: budget.spend })
      show({ data, at: Date.now() })
      return data
    } catch (error) {
      show({ error: error as ApiError })
      throw error
    }
  }
  useEffect(() => {
    if (path === undefined) return undefined
    const stop = new AbortController()
    const step = (): Promise<number> =>
      read(stop.signal).then(
        () => everyMs,
        (error: ApiError) => (error.status === 0 ? Math.min(everyMs, RETRY_MS) : everyMs),
      )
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
    read: () => read(),
  }
}
