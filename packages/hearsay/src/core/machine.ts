/** Where a process runs. */
export interface Place {
  /** Its IP address. */
  readonly host: string
  /** An id that the running processes of one data directory share, or an empty string. */
  readonly group?: string
}

/** Returns whether two processes run on one machine. Containers have an address each, but may share a data directory. */
export function isSameMachine(a: Place, b: Place): boolean {
  return a.host === b.host || (isLoopback(a) && isLoopback(b)) || (Boolean(a.group) && a.group === b.group)
}

function isLoopback({ host }: Place): boolean {
  return host.startsWith('127.') || host === '::1'
}
