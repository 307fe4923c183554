import { spawn } from 'node:child_process'

/**
 * Sends states such as "READY=1" to systemd, if `NOTIFY_SOCKET` is set.
 *
 * Node.js cannot write to that datagram socket, so this runs `systemd-notify`. The unit needs `NotifyAccess=all`.
 * @param onError - Called with the reason if `systemd-notify` cannot be started.
 */
export function notifyServiceManager(states: readonly string[], onError: (reason: string) => void): void {
  if ((process.env['NOTIFY_SOCKET'] ?? '') === '') return
  const child = spawn('systemd-notify', [...states], { stdio: 'ignore' })
  child.unref()
  child.once('error', ({ message }) => onError(message))
}
