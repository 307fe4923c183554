const callbacks: (() => void)[] = []

/** Runs a callback when the process exits. Also handles SIGTERM, which test runners use and which emits no `exit`. */
export function onExit(callback: () => void): void {
  if (callbacks.length === 0) {
    process.once('exit', runCallbacks)
    process.once('SIGTERM', onSignal)
  }
  callbacks.push(callback)
}

function runCallbacks(): void {
  for (const callback of callbacks) callback()
}

/** The handler was registered with `once`, so raising the signal again terminates the process. */
function onSignal(signal: NodeJS.Signals): void {
  runCallbacks()
  process.kill(process.pid, signal)
}
