import { spawn } from 'node:child_process'

/**
 * Tells systemd how this process stands, if it asks for that: such as "READY=1". Node cannot write to its socket, so the
 * program does that comes with it; the service must have `NotifyAccess=all`.
 * @param onFault told why nobody was told
 */
export function tellServiceManager(states: readonly string[], onFault: (reason: string) => void): void {
  if ((process.env['NOTIFY_SOCKET'] ?? '') === '') return
  const child = spawn('systemd-notify', [...states], { stdio: 'ignore' })
  child.unref()
  child.once('error', ({ message }) => onFault(message))
}
