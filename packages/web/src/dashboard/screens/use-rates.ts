import { useMemo, useRef } from 'preact/hooks'

/** The rates of some counters over time, oldest first. */
export interface Rates {
  readonly times: readonly number[]
  /**
   * Returns a counter's per-second rate over time. An entry is null if the counter was missing or was reset at that
   * time.
   */
  of(counter: string): (number | null)[]
}

/**
 * Takes a sample of the counters whenever `data` changes.
 * @param read - Returns the counters, and an `epoch`. Samples with different epochs are not compared.
 */
export function useRates<T>(
  data: T | undefined,
  read: (data: T) => { readonly epoch?: string; readonly counters: ReadonlyMap<string, number> },
  maxSamples: number,
): Rates {
  const history = useRef<(ReturnType<typeof read> & { readonly at: number })[]>([])
  return useMemo(() => {
    if (data !== undefined) history.current = [...history.current, { ...read(data), at: Date.now() }].slice(-maxSamples)
    const samples = history.current
    const of = (counter: string): (number | null)[] =>
      samples.slice(1).map(({ at, epoch, counters }, i) => {
        const before = samples[i]?.epoch === epoch ? samples[i] : undefined
        const increase = (counters.get(counter) ?? Number.NaN) - (before?.counters.get(counter) ?? Number.NaN)
        return before !== undefined && increase >= 0 ? (1000 * increase) / Math.max(1, at - before.at) : null
      })
    return { times: samples.slice(1).map(({ at }) => at), of }
  }, [data])
}
