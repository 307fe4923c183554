import { inheritedEnvironment, runProgram } from 'hearsay-common/node'

/**
 * Sends states such as "READY=1" to systemd, if `NOTIFY_SOCKET` is set.
 *
 * Node.js cannot write to Unix datagram sockets, so this function runs `systemd-notify`. The systemd unit needs
 * `NotifyAccess=all`.
 * @returns The reason for the failure, or undefined if nothing failed.
 */
export async function notifyServiceManager(states: readonly string[]): Promise<string | undefined> {
  const { NOTIFY_SOCKET = '' } = process.env
  if (NOTIFY_SOCKET === '') return undefined
  const env = { ...inheritedEnvironment(), NOTIFY_SOCKET }
  const { failure, stderr } = await runProgram({ command: ['systemd-notify', ...states], env, timeoutMs: 30_000 })
  return failure && (stderr || failure)
}

/** Returns whether systemd is powering off or rebooting the host. */
export async function isHostStopping(): Promise<boolean> {
  const { output } = await runProgram({ command: ['systemctl', 'is-system-running'], timeoutMs: 500 })
  return Buffer.from(output).toString().trim() === 'stopping'
}
