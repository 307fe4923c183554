import { onTerminationSignals } from './termination-signals.ts'
import { CliError, EXIT } from './exit-codes.ts'

/**
 * Runs a task. If the process receives a termination signal, the task is aborted. A second termination signal exits the
 * process.
 */
export async function untilInterrupted<T>(run: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const cancel = new AbortController()
  const stopListening = onTerminationSignals(() => {
    if (cancel.signal.aborted) process.exit(EXIT.interrupted)
    cancel.abort(new CliError(EXIT.interrupted, 'interrupted'))
  })
  try {
    return await run(cancel.signal)
  } finally {
    stopListening()
  }
}
