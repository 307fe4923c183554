/**
 * Wraps a read function so that concurrent callers share one read. A caller never joins a read that is already running,
 * because that read could miss a recent write. Instead, the caller waits for the next read.
 */
export function shareReads<Subject, T>(read: (subject: Subject) => Promise<T>): (subject: Subject) => Promise<T> {
  const latest = new Map<string, { result: Promise<T>; hasStarted: boolean }>()
  return (subject) => {
    const id = JSON.stringify(subject)
    const previous = latest.get(id)
    if (previous?.hasStarted === false) return previous.result
    const start = (): Promise<T> => {
      next.hasStarted = true
      return read(subject).finally(() => latest.get(id) === next && latest.delete(id))
    }
    const next = { result: (previous?.result ?? Promise.resolve()).then(start, start), hasStarted: false }
    latest.set(id, next)
    return next.result
  }
}
