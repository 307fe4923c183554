import { spawnSync } from 'node:child_process'

/** Runs a command in a new network namespace with only loopback. */
const WRAPPER = ['unshare', '--net', '--', 'sh', '-c', 'ip link set lo up && exec "$@"', 'sh']

/**
 * Returns a command prefix that isolates the command in its own network namespace, with its own ports and packet
 * counters. Returns an empty prefix without root.
 */
export function networkNamespacePrefix(): readonly string[] {
  return spawnSync(WRAPPER[0] as string, [...WRAPPER.slice(1), 'true']).status === 0 ? WRAPPER : []
}
