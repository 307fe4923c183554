const forks = new WeakMap<AbortSignal, AbortController[]>()

/**
 * Returns a new signal that aborts when `signal` does. All forks share one listener on `signal`, which avoids Node's
 * warning about too many listeners. Do not use `AbortSignal.any` instead: its result is not garbage-collected while it
 * has listeners.
 */
export function forkSignal(signal: AbortSignal): AbortSignal {
  if (signal.aborted) return AbortSignal.abort()
  const fork = new AbortController()
  const siblings = forks.get(signal) ?? []
  if (siblings.push(fork) === 1) {
    forks.set(signal, siblings)
    signal.addEventListener('abort', () => {
      for (const sibling of siblings) sibling.abort()
    })
  }
  return fork.signal
}
