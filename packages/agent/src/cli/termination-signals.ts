/** The signals that ask the process to stop. They come from Ctrl-C, Ctrl-\ and service managers. */
export const STOP_SIGNALS: readonly NodeJS.Signals[] = ['SIGINT', 'SIGQUIT', 'SIGTERM']
/** The signals that end a CLI command: the stop signals, plus SIGHUP from a closing terminal. */
const TERMINATION_SIGNALS = [...STOP_SIGNALS, 'SIGHUP'] as const

/**
 * Makes the process ignore SIGUSR1, which would open the inspector, and SIGUSR2, which would kill the process. If
 * `isAgent` is true, SIGHUP is ignored too. An agent also exits with code 0 if a stop signal arrives before it has
 * installed its own handlers.
 */
export function guardSignals(isAgent: boolean): void {
  for (const signal of ['SIGUSR1', 'SIGUSR2', ...(isAgent ? ['SIGHUP'] : [])]) process.on(signal, () => {})
  for (const signal of isAgent ? STOP_SIGNALS : [])
    process.on(signal, () => process.listenerCount(signal) === 1 && process.exit(0))
  setImmediate(closeInspector)
}

/** Closes the Node.js inspector. A SIGUSR1 may have opened it before any JavaScript ran. */
function closeInspector(): void {
  const isWanted = /--inspect(?!-port|-publish)/.test([...process.execArgv, process.env['NODE_OPTIONS']].join(' '))
  if (!isWanted && process.features.inspector) process.getBuiltinModule('node:inspector').close()
}

/**
 * Calls `onSignal` for each termination signal, instead of letting Node.js exit immediately.
 * @returns A function that removes the handlers.
 */
export function onTerminationSignals(onSignal: (signal: NodeJS.Signals) => void): () => void {
  for (const signal of TERMINATION_SIGNALS) process.on(signal, onSignal)
  return () => {
    for (const signal of TERMINATION_SIGNALS) process.off(signal, onSignal)
  }
}
