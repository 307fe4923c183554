const forks = new WeakMap<AbortSignal, AbortController[]>()

/**
 * Returns a signal that aborts with `signal`, because Node.js warns about more than ten listeners on one signal. Unlike
 * `AbortSignal.any`, which Node.js keeps alive for as long as it has a listener, a fork lives only as long as its source.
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
