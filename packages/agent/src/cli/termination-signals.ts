/** Sent by Ctrl-C, a service manager, and a closed terminal. */
const TERMINATION_SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

/**
 * Handles the termination signals, on which Node.js would otherwise exit immediately.
 * @returns A function that removes the handlers.
 */
export function onTerminationSignals(onSignal: (signal: NodeJS.Signals) => void): () => void {
  for (const signal of TERMINATION_SIGNALS) process.on(signal, onSignal)
  return () => {
    for (const signal of TERMINATION_SIGNALS) process.off(signal, onSignal)
  }
}
