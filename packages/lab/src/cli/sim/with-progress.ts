import { ProgressBar, untilInterrupted } from 'hearsay-agent/internal'

/** Runs a simulation with a progress bar. The signal aborts on SIGINT or SIGTERM. */
export async function withProgress<T>(
  simulate: (controls: { signal: AbortSignal; progress: (fraction: number) => void }) => Promise<T>,
): Promise<T> {
  using bar = new ProgressBar()
  const progress = (fraction: number): void => bar.update('simulating', fraction)
  return await untilInterrupted((signal) => simulate({ signal, progress }))
}
